//! Driver for crate `ticketing` 0.4. Its optional argument is the number of worker threads.

use std::{collections::BTreeMap, env, error::Error, io, os::fd::AsFd, sync::Mutex, time::Duration};
use ticketing::{BrokerMode, ReleaseOutcome, Ticket, TicketBroker, TicketError};
use tokio::{io::AsyncBufReadExt, io::BufReader, net::unix::pipe, runtime::Builder, task::AbortHandle, task::JoinHandle};
use tokio::time::Instant;

/// The bounds are the crate's RELEASE_ATTEMPT_TIMEOUT, HANDSHAKE_TIMEOUT and RELEASE_QUEUE.
const READY: &str = "ready wire=0.4 cancel shortest-timeout=2000 longest-timeout=10000 lane=512";

/// Held grants, keyed by the acquire's operation ID.
static HELD: Mutex<BTreeMap<String, Ticket>> = Mutex::new(BTreeMap::new());
/// Calls in progress, keyed by operation ID.
static OPEN: Mutex<BTreeMap<String, AbortHandle>> = Mutex::new(BTreeMap::new());

fn connect(secret: &str, addrs: &[&str]) -> Result<TicketBroker, TicketError> {
    let hex = env::var("TICKETING_IDENTITY_FINGERPRINT").unwrap_or("07".repeat(32));
    let identity_fingerprint = std::array::from_fn(|i| u8::from_str_radix(&hex[2 * i..][..2], 16).expect("hex digits"));
    let mode = if addrs.len() == 1 { BrokerMode::Single } else { BrokerMode::Cluster { identity_fingerprint } };
    let builder = TicketBroker::builder().addrs(addrs.to_vec()).mode(mode);
    if secret == "-" { builder.allow_loopback_no_auth() } else { builder.token(secret) }.connect()
}

async fn acquire(broker: TicketBroker, op: String, key: String, wait: u64, lease: u64) -> String {
    match broker.acquire(&key, Duration::from_secs(wait), Duration::from_secs(lease), Duration::ZERO).await {
        Ok(ticket) => {
            let valid = ticket.conservative_valid_before().saturating_duration_since(Instant::now());
            format!("granted {} {}", HELD.lock().unwrap().entry(op).or_insert(ticket).token(), valid.as_millis())
        }
        Err(TicketError::Timeout) => "timed-out".into(),
        Err(TicketError::Busy) => "busy".into(),
        Err(TicketError::InsufficientLease) => "declined".into(),
        Err(TicketError::Indeterminate) => "indeterminate".into(),
        Err(error) => format!("refused {error:?}"),
    }
}

async fn release(ticket: Ticket) -> String {
    match ticket.release().await {
        Ok(ReleaseOutcome::Released) => "released".into(),
        Ok(ReleaseOutcome::AlreadyGoneOrNotCurrent) => "not-found".into(),
        Err(error) => format!("failed {error:?}"),
    }
}

/// Prints a call's outcome when its task finishes.
async fn report(op: String, call: JoinHandle<String>) {
    let outcome = call.await.unwrap_or_else(|error| if error.is_cancelled() { "cancelled" } else { "crashed" }.into());
    OPEN.lock().unwrap().remove(&op);
    println!("ret {op} {outcome}");
}

fn start(op: &str, call: impl Future<Output = String> + Send + 'static) {
    let task = tokio::spawn(call);
    OPEN.lock().unwrap().insert(op.into(), task.abort_handle());
    tokio::spawn(report(op.into(), task));
}

async fn serve() -> Result<(), Box<dyn Error>> {
    // Avoid tokio::io::stdin, which reads on a separate thread.
    let mut lines = BufReader::new(pipe::Receiver::from_owned_fd(io::stdin().as_fd().try_clone_to_owned()?)?).lines();
    let mut broker = None;
    println!("{READY}");
    while let Some(line) = lines.next_line().await? {
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["new", secret, ref addrs @ ..] => broker = Some(connect(secret, addrs)?),
            ["acquire", op, key, wait, lease] => {
                let broker = broker.clone().ok_or("acquire before new")?;
                start(op, acquire(broker, op.into(), key.into(), wait.parse()?, lease.parse()?))
            }
            ["release", op, grant] => {
                let ticket = HELD.lock().unwrap().remove(grant).ok_or("no such grant")?;
                start(op, release(ticket))
            }
            ["cancel", op] => OPEN.lock().unwrap().get(op).map_or((), AbortHandle::abort),
            _ => return Err(format!("unknown command: {line}").into()),
        }
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let runtime = match env::args().nth(1) {
        Some(workers) => Builder::new_multi_thread().worker_threads(workers.parse()?).enable_all().build(),
        None => Builder::new_current_thread().enable_all().build(),
    };
    runtime?.block_on(serve())
}
