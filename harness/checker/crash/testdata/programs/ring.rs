//! Crashes in the way that its argument names.
struct Wal;

impl Drop for Wal {
    fn drop(&mut self) {
        assert_eq!(std::env::args().count(), 7);
    }
}

fn replay() {
    "k12".parse::<u8>().unwrap();
}

fn deliver() {
    codec::first(&[]);
}

fn main() {
    match std::env::args().nth(1).unwrap().as_str() {
        "unwrap" => replay(),
        "dependency" => deliver(),
        _ => drop(Wal),
    }
}
