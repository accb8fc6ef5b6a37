// The log of lego, which quotes the CA and through it any server. It must give a short, printable
// failure and a bounded wait.
#include "schemas/lib/base/printable.h"
#include "services/acme/lego_log.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;
  constexpr int64_t kNow = 1'800'000'000;
  acme::Outcome out = acme::read_lego_log({reinterpret_cast<const char*>(data), size}, kNow);
  const std::string& message = out.failure.message;
  KUBUS_CHECK(out.failure && message.size() < 4096 && printable(message) == message);
  KUBUS_CHECK(out.retry_at == 0 || (out.retry_at > kNow && out.retry_at < kNow + 32 * 86'400));
  return 0;
}
