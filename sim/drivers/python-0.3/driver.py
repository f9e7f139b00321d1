"""Driver for the Python package `ticketing` 0.3. Its arguments are added to the `ready` line."""

import asyncio
import sys

from saro_ticketing import TicketBroker, TicketError

# The driver declares no timeout bounds; see about.md.
READY = "ready wire=0.3 cancel regrant"

held = {}  # held grants, keyed by the acquire's operation ID
calls = {}  # running tasks, keyed by operation ID


async def acquire(broker, op, key, wait, lease):
    try:
        held[op] = await broker.acquire(key, int(wait), int(lease))
        return f"granted {held[op].token}"
    except TicketError as error:
        return {"timeout": "timed-out", "busy": "busy"}.get(error.kind, f"failed {error.kind}")


async def release(ticket):
    try:
        return "released" if await ticket.release() else "not-found"
    except TicketError as error:
        return f"failed {error.kind}"


def start(op, call):
    def report(task):
        del calls[op]
        if task.cancelled():
            print(f"ret {op} cancelled", flush=True)
        else:
            print(f"ret {op}", f"crashed {task.exception()!r}" if task.exception() else task.result(), flush=True)

    calls[op] = asyncio.create_task(call)
    calls[op].add_done_callback(report)


async def main():
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    print(READY, *sys.argv[1:], flush=True)
    async for line in lines:
        match line.decode().split():
            case "new", secret, *addrs:
                broker = TicketBroker(addrs, token="" if secret == "-" else secret)
            case "acquire", op, key, wait, lease:
                start(op, acquire(broker, op, key, wait, lease))
            case "release", op, grant:
                start(op, release(held.pop(grant)))
            case "cancel", op if op in calls:
                calls[op].cancel()


asyncio.run(main())
