#include "services/store/reads/computed.h"

#include <fmt/format.h>
#include <boost/json/object.hpp>

#include "bus/list_failure.h"
#include "schemas/bus/event_generated.h"
#include "schemas/coordination/v1/coordination_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/selection.h"
#include "services/store/reads/page_text.h"
#include "services/store/reads/reads.h"

namespace kubus::store {
namespace {

// A component and the lease that its leader renews. The store itself is healthy unless it is full;
// its name is the one that clients know.
struct Component {
  std::string_view name, lease;
};
constexpr Component kComponents[] = {{"scheduler", "kube-scheduler"},
                                     {"controller-manager", "kube-controller-manager"},
                                     {"etcd-0", ""}};

// Prefers the store's own time of the renewal, because the leader's clock may differ. A time in the
// future proves no more than an old one.
int64_t seconds_since_renewal(const Scope& s, const Object& lease) {
  bus::Duration renewed = std::chrono::microseconds(
      lease.as<coordination::v1::Lease>()->spec()->renew_time().value_or(0));
  if (Payload event = s.view().event(lease.revision()); !event.empty())
    renewed = bus::Duration(flatbuffers::GetRoot<wire::Event>(event.view().data())->time());
  return std::chrono::abs(bus::Duration(s.env.ports.clock.wall_ns()) - renewed) /
         std::chrono::seconds(1);
}

// Returns why a component does no work; "": it works.
std::string problem_of(const Scope& s, const Component& c) {
  static const schema::KindInfo& kLeases = schema::builtin_kind("coordination.k8s.io", "leases");
  if (c.lease.empty()) {
    // A former leader refuses writes too, and still serves reads.
    bool full = s.env.state.room() == Room::kNone && s.env.state.is_short_of_disk();
    return full ? s.env.state.room_reason() : "";
  }
  Stored stored = s.find(kLeases, "kube-system", c.lease);
  if (!stored) return "it has never run";
  Object lease = stored.object(kLeases);
  const auto* spec = lease.as<coordination::v1::Lease>()->spec();
  if (spec == nullptr || text_of(spec->holder_identity()).empty()) return "no process leads";
  if (auto failure = lease.annotation(bus::kListFailureAnnotation))
    return fmt::format("the leader {}", *failure);
  int64_t age = seconds_since_renewal(s, lease);
  if (age <= spec->lease_duration_seconds().value_or(0)) return "";
  return "the leader's last sign of life is " + std::to_string(age) + " seconds old";
}

// Adds what will stop the cluster unless somebody acts: a condition for each, and the texts of
// those that hold to the message that tables show.
void add_forewarnings(const Scope& s, json::array* conditions) {
  constexpr uint64_t kLowBytes = 1 << 30;
  constexpr int64_t kSoonSeconds = int64_t{90} * 24 * 3600;
  auto add = [&](const char* type, bool holds, const std::string& message) {
    conditions->push_back(
        json::object{{"type", type}, {"status", holds ? "True" : "False"}, {"message", message}});
    json::value* shown = conditions->front().as_object().if_contains("message");  // if healthy
    if (holds && shown != nullptr) shown->as_string() += "; " + message;
  };
  uint64_t room = s.env.state.stats().free_bytes;
  add("DiskPressure", room < kLowBytes,
      "the store has room for " + std::to_string(room >> 20) + " MiB");
  if (s.env.members_behind) {
    std::string names;
    for (const std::string& name : s.env.members_behind())
      names += (names.empty() ? "" : ", ") + name;
    add("MemberBehind", !names.empty(),
        names.empty() ? "all members keep up" : "members that don't keep up: " + names);
  }
  int64_t end = pki::end_of(std::string(s.env.cluster_ca));
  if (end == 0) return;
  add("CertificateExpiring", end < s.env.ports.clock.wall_seconds() + kSoonSeconds,
      "the cluster's CA expires at " + codec::format_time(end));
}

Result<Stored> status_of(const Scope& s, const Component& c) {
  std::string problem = problem_of(s, c);
  json::object healthy{{"type", "Healthy"}, {"status", problem.empty() ? "True" : "False"}};
  if (problem.empty()) {
    healthy["message"] = "ok";
  } else {
    healthy["error"] = problem;
  }
  json::array conditions{std::move(healthy)};
  if (c.lease.empty()) add_forewarnings(s, &conditions);
  json::object status{{"metadata", {{"name", c.name}}}, {"conditions", std::move(conditions)}};
  auto bytes = codec::from_value(*s.kind, json::value(std::move(status)), nullptr);
  if (!bytes) return bytes.error();
  return Stored{s.view().revision(), {}, Payload(*std::move(bytes))};
}

// Kinds of metrics have the resource name of what they measure. Returns nullptr for other kinds.
const schema::KindInfo* measured_by(const schema::KindInfo& kind) {
  return kind.group == "metrics.k8s.io" ? &schema::builtin_kind("", kind.resource) : nullptr;
}

}  // namespace

Step run_computed_get(Scope& s) {
  if (const auto* measured = measured_by(*s.kind)) {
    s.kind = measured;
    return run_get(s);
  }
  for (const Component& c : kComponents) {
    if (c.name != s.name) continue;
    auto status = status_of(s, c);
    if (!status) return status.error();
    s.out->object = std::move(status->bytes);
    s.out->revision = s.view().revision();
    return {};
  }
  return not_found(*s.kind, s.name);
}

Status run_computed_list(Scope& s) {
  if (const auto* measured = measured_by(*s.kind)) {
    s.kind = measured;
    return run_list(s);
  }
  constexpr size_t kMaxText = 64 << 10;
  auto selection = Selection::of(s.op, *s.kind);
  if (!selection) return selection.error();
  auto text = PageText::of(s.op, *s.kind, s.env.ports, kMaxText);
  if (!text) return text.error();
  ListPage page;
  page.revision = s.view().revision();
  for (const Component& c : kComponents) {
    auto status = status_of(s, c);
    if (!status) return status.error();
    if (!selection->matches(*status)) continue;
    ++page.count;
    if (*text) {
      (*text)->add(*status);
    } else {
      page.items.push_back(*std::move(status));
    }
  }
  fill_outcome(std::move(page), text->get(), s.out);
  return {};
}

}  // namespace kubus::store
