"""Lets TestPython call the vendor's client: caller.py ADDRS SECRET CA_FILE

Reads one call per line and prints each result as a line of JSON:

    acquire KEY WAIT    the token, or 0 if the wait ran out
    release             whether the latest grant was released
"""

import json
import sys
from pathlib import Path

from saro_ticketing import TicketBroker, TicketError

addrs, secret, ca_file = sys.argv[1:]
broker = TicketBroker(addrs.split(","), token=secret, tls=Path(ca_file) if ca_file else None)
if not broker.wait_ready_sync(60):
    sys.exit("cannot connect")

for line in sys.stdin:
    match line.split():
        case ["acquire", key, wait]:
            try:
                ticket = broker.acquire_sync(key, int(wait), 60)
                result = ticket.token
            except TicketError as error:
                if error.kind != "timeout":
                    raise
                result = 0
        case ["release"]:
            result = ticket.release_sync()
    print(json.dumps(result), flush=True)
