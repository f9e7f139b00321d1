//! Runs the BenchmarkPairs workload with the vendor's client and prints the elapsed time in nanoseconds. Keep it in
//! sync with pairs.go.
//!
//!     pairs ADDR CALLERS KEYS ROUNDS

use std::time::{Duration, Instant};
use ticketing::TicketBroker;

#[tokio::main]
async fn main() {
    let args: Vec<String> = std::env::args().collect();
    let [callers, keys, rounds] = [2, 3, 4].map(|i| args[i].parse::<usize>().unwrap());
    let broker = TicketBroker::connect([args[1].as_str()]);
    pair(&broker, "warm-up").await;

    let began = Instant::now();
    let mut tasks = tokio::task::JoinSet::new();
    for caller in 0..callers {
        let broker = broker.clone();
        let key = format!("key-{}", caller % keys);
        tasks.spawn(async move {
            for _ in 0..rounds {
                pair(&broker, &key).await;
            }
        });
    }
    tasks.join_all().await;
    println!("{}", began.elapsed().as_nanos());
}

async fn pair(broker: &TicketBroker, key: &str) {
    let time = Duration::from_secs(30);
    let ticket = broker.acquire(key, time, time).await.unwrap();
    assert!(ticket.release().await.unwrap());
}
