//! Driver for crate `ticketing` 0.3.

use std::{collections::BTreeMap, error::Error, io, os::fd::AsFd, sync::Mutex, time::Duration};
use ticketing::{Ticket, TicketBroker, TicketError};
use tokio::{io::AsyncBufReadExt, io::BufReader, net::unix::pipe};

/// The driver declares no timeout bounds; see about.md.
const READY: &str = "ready wire=0.3 cancel regrant";

/// Held grants, keyed by the acquire's operation ID.
static HELD: Mutex<BTreeMap<String, Ticket>> = Mutex::new(BTreeMap::new());

async fn acquire(broker: TicketBroker, op: String, key: String, wait: u64, lease: u64) -> String {
    match broker.acquire(&key, Duration::from_secs(wait), Duration::from_secs(lease)).await {
        Ok(ticket) => format!("granted {}", HELD.lock().unwrap().entry(op).or_insert(ticket).token()),
        Err(TicketError::Timeout) => "timed-out".into(),
        Err(TicketError::Busy) => "busy".into(),
        Err(error) => format!("failed {error:?}"),
    }
}

async fn release(ticket: Ticket) -> String {
    match ticket.release().await {
        Ok(true) => "released".into(),
        Ok(false) => "not-found".into(),
        Err(error) => format!("failed {error:?}"),
    }
}

/// Calls in progress, keyed by operation ID.
static OPEN: Mutex<BTreeMap<String, tokio::task::AbortHandle>> = Mutex::new(BTreeMap::new());

/// Runs a call as a task and prints its outcome when it finishes.
fn start(op: String, call: impl Future<Output = String> + Send + 'static) {
    let task = tokio::spawn(call);
    OPEN.lock().unwrap().insert(op.clone(), task.abort_handle());
    tokio::spawn(async move {
        let outcome = task.await.unwrap_or_else(|e| if e.is_cancelled() { "cancelled" } else { "crashed" }.into());
        OPEN.lock().unwrap().remove(&op);
        println!("ret {op} {outcome}");
    });
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    // Avoid tokio::io::stdin, which reads on a separate thread.
    let mut lines = BufReader::new(pipe::Receiver::from_owned_fd(io::stdin().as_fd().try_clone_to_owned()?)?).lines();
    let mut broker = None;
    println!("{READY}");
    while let Some(line) = lines.next_line().await? {
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["new", secret, ref addrs @ ..] => {
                let secret = if secret == "-" { "" } else { secret };
                broker = Some(TicketBroker::builder().addrs(addrs.to_vec()).token(secret).connect()?)
            }
            ["acquire", op, key, wait, lease] => {
                let broker = broker.clone().ok_or("acquire before new")?;
                start(op.into(), acquire(broker, op.into(), key.into(), wait.parse()?, lease.parse()?))
            }
            ["release", op, grant] => start(op.into(), release(HELD.lock().unwrap().remove(grant).ok_or("no grant")?)),
            ["cancel", op] => OPEN.lock().unwrap().get(op).map_or((), |task| task.abort()),
            _ => return Err(format!("unknown command: {line}").into()),
        }
    }
    Ok(())
}
