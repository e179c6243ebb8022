// Crashes in the way that its argument names.
#include <cassert>
#include <stdexcept>
#include <string>
#include <vector>

namespace ring {
int replay(const std::string &how) {
  assert(how != "assert");
  if (how == "throw") throw std::runtime_error("record 12 has a wrong checksum");
  auto *records = new std::vector<int>(1);
  if (how == "range") return records->at(3);
  delete records;
  return records->size();
}
}  // namespace ring

int main(int, char **argv) { return ring::replay(argv[1]); }
