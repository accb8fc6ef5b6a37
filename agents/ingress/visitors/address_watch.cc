#include "agents/ingress/visitors/address_watch.h"

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::ingress::visitors {

AddressWatch::AddressWatch(bus::Ports ports, const kit::ClientOptions& client, OnAddress on_address)
    : ports_(ports),
      client_(ports, client),
      settings_(ports, client_, {.kind = settings::key().kind}) {
  settings_.on_change([on_address = std::move(on_address)](const kit::Informer::Change& change) {
    if (!change.now) return;
    const boost::json::object spec = settings::spec_of(change.now);
    on_address(ip::canonical(text_in(spec, "ingressAddress"), ip::Family::kV4));
  });
  start_when_permitted();
}

// A store of 0.3.0 refuses this agent, and an informer would make it unhealthy during the upgrade.
void AddressWatch::start_when_permitted() {
  constexpr std::chrono::seconds kAskAgain{5};
  client_.get(settings::key(), lifetime_.bind([this, kAskAgain](const Result<Object>& answer) {
    if (answer || answer.error().code == Code::kNotFound) return settings_.start();
    retry_ = ports_.clock.after(kAskAgain, [this] { start_when_permitted(); });
  }));
}

}  // namespace kubus::ingress::visitors
