#include "agents/ingress/routing/rules.h"

#include <cstring>

#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/requests/edition.h"

namespace kubus::ingress {
namespace {

constexpr size_t kMaxShownBytes = 253;

}  // namespace

uint64_t add_rule(const Object& route, const std::string& host, const std::string& path,
                  const std::string& details, Rules* to) {
  Rule rule{{std::string(route.ns()), route.kind().resource, std::string(route.name())},
            std::string(route.uid()),
            route.revision().value(),
            host.starts_with('.') ? "*" + host : host};
  rule.text = printable((host.empty() ? "*" : rule.host) + path.substr(0, kMaxShownBytes));
  rule.edition = requests::edition_of(route);
  uint64_t id = 0;
  std::memcpy(&id, secrets::sha256(as_bytes(rule.uid + rule.text + " " + details)).data(),
              sizeof id);
  (*to)[id] = std::move(rule);
  return id;
}

void Targets::add_service(const std::string& service, const std::vector<Object>& slices) {
  pods[service];
  for (const Object& slice : slices) {
    for (const auto* endpoint : Elements(slice.as<discovery::v1::EndpointSlice>()->endpoints())) {
      const auto* pod = endpoint->target_ref();
      if (pod == nullptr || text_of(pod->kind()) != "Pod") continue;
      for (const auto* address : Elements(endpoint->addresses()))
        pods[service + " " + address->str()] =
            printable(text_of(pod->name()).substr(0, kMaxShownBytes));
    }
  }
}

}  // namespace kubus::ingress
