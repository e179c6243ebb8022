// Package rustname gives a function of a Rust program one name in all builds.
//
// A symbol contains a hash that changes with the crate's version and dependencies. Its form also
// depends on the scheme of mangling: a method is kv::Store<T>::get in the legacy scheme, and
// <kv::Store<kv::Disk>>::get in the scheme v0. See "Symbol Mangling" in the rustc book.
package rustname
