// The stream of `btrfs send`: the verdict doesn't depend on the pieces in which it arrives.
#include "agents/kubelet/storage/pool/send_stream.h"
#include "schemas/lib/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  kubus::kubelet::btrfs::SendStream whole("3", 100), pieces("3", 100);
  const auto expected = whole.add(bytes);
  int64_t space = 0;
  for (size_t at = 0; at < size; ++at) {
    const auto added = pieces.add(bytes.substr(at, 1));
    KUBUS_CHECK(added.ok() || !expected.ok());
    if (!added) return 0;
    space += *added;
  }
  KUBUS_CHECK(expected.ok() && *expected == space && whole.is_complete() == pieces.is_complete());
  return 0;
}
