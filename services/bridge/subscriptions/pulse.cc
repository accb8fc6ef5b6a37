#include "services/bridge/subscriptions/pulse.h"

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/subscriptions/problems.h"

namespace kubus::bridge {

Pulse::Pulse(bus::Ports ports, kit::Client& client)
    : ports_(ports),
      client_(client),
      echoes_(
          ports, client,
          {.kind = &schema::builtin_kind("coordination.k8s.io", "leases"), .ns = "kube-system"}) {
  echoes_.on_change([this](const kit::Informer::Change& change) {
    const Object& lease = change.now;
    if (!lease || lease.name() != subscriptions::kEchoLease) return;
    if (string_in(codec::part_to_value(lease.kind(), lease.bytes(), "spec"), "renewTime") == sent_)
      end({});
  });
  echoes_.start();
}

void Pulse::send(const kit::Fence& fence, std::function<void(Status)> done) {
  constexpr std::chrono::seconds kMaxRoundTrip{10};
  waiting_.push_back(std::move(done));
  if (timeout_) return;
  timeout_ = ports_.clock.after(kMaxRoundTrip, [this] {
    end(Error(Code::kTimeout, "a write didn't pass through the store and the controllers"));
  });
  sent_ = codec::format_micro_time(ports_.clock.wall_ns() / 1'000);
  const ObjectKey key{echoes_.options().kind, "kube-system", subscriptions::kPulseLease};
  const kit::WriteOptions options{.fence = fence, .return_object = false};
  boost::json::object lease;
  make_object(lease, "metadata")["name"] = key.name;
  make_object(lease, "spec")["renewTime"] = sent_;
  // Any other failure shows as a missing echo.
  auto create_if_absent = [this, key, lease, options](const Result<Object>& written) {
    if (!written && written.error().code == Code::kNotFound)
      client_.create(*key.kind, key.ns, lease, options, [](const Result<Object>&) {});
  };
  client_.merge_patch(key, boost::json::serialize(lease), options,
                      lifetime_.bind(create_if_absent));
}

void Pulse::end(const Status& status) {
  timeout_.reset();
  for (const auto& done : std::exchange(waiting_, {})) done(status);
}

}  // namespace kubus::bridge
