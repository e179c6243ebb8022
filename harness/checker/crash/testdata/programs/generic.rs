//! Crashes in methods of a generic type, whose names depend on the scheme of symbol mangling.
pub struct Disk;
pub struct Store<T, U>(T, U);

trait Serve {
    fn serve(&self);
}

impl<T, U> Store<T, U> {
    fn get<K>(&self, _key: K) {
        let parse = || "k12".parse::<u8>().unwrap();
        parse();
    }
}

mod replication {
    impl<T, U> crate::Store<T, U> {
        pub fn repair(&self) {
            self.get(|| 1);
        }
    }
}

impl<T, U> Serve for Store<T, U> {
    fn serve(&self) {
        self.repair();
    }
}

fn main() {
    Store(Disk, Vec::<fn() -> u8>::new()).serve();
}
