// What the network agent reads: its file of the last known Nodes, and the output of wg. The file
// decodes to the same machines when it is written again, and a key is always a harmless argument.
// The first two lines also serve as HTTPS_PROXY and NO_PROXY, and the first as a header Location.
#include "agents/network/routes/plan.h"
#include "agents/network/wireguard/interface.h"
#include "services/common/net/proxies/proxies.h"
#include "services/common/net/url/redirect.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;  // NOLINT(google-build-using-namespace)
  std::string text(fuzz::Input(data, size).rest());
  network::Machines machines = network::machines_from(text);
  network::Machines again = network::machines_from(network::to_text(machines));
  for (const auto& [name, machine] : machines) {
    const std::string& key = machine.wireguard.key;
    KUBUS_CHECK(key.empty() || (key.size() == 44 && key.find_first_of(" -\n") == key.npos));
    KUBUS_CHECK(again[name].wireguard == machine.wireguard);
  }
  if (auto state = network::parse_dump(text))
    KUBUS_CHECK(state->peers.size() == state->received.size());
  fuzz::Input lines(text);
  std::string first(lines.line());
  http::Proxies proxies{first, "", std::string(lines.line())};
  if (auto proxy = proxies.choose({true, "a.example", "10.0.0.1", "443"}); proxy && *proxy)
    KUBUS_CHECK(((*proxy)->host + (*proxy)->authorization).find('\r') == text.npos);
  auto next = targets::parse_url(targets::redirected_url({true, "a", "443", "/b/c?d"}, first));
  if (next && first.find("//") == text.npos) KUBUS_CHECK(next->tls && next->host == "a");
  return 0;
}
