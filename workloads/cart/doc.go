// Package cart tests the shopping cart, the main example of the Dynamo paper: no item that was
// added may be lost.
//
// "Add to cart" must always be accepted (section 2.3). So writes go to sloppy quorums, siblings
// may appear, and clients merge them (section 4.4). Each client reads a cart, merges the siblings
// by union, adds or removes one item, and writes the result with the context of the read.
// Sometimes it checks out, which deletes the cart. The cart is then filled again, so tombstones
// and values meet under faults. If the read fails, the client adds an item without a context and
// leaves the merge to the next reader.
//
// Every value has its own id, and every item is added only once. So the history shows what each
// version superseded, and where each item must be at the end. A removed item may come back if a
// concurrent version still has it. The paper accepts this, so it is counted but allowed. A lost
// add is always an error.
package cart
