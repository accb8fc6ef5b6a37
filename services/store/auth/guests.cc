#include "services/store/auth/guests.h"

#include <array>

#include "bus/selections.h"
#include "schemas/core/v1/event_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/guests/stand_in.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

using wire::Verb;

constexpr std::array kGuestReads = {Verb::Get, Verb::List, Verb::EventsAfter, Verb::Heads};
// The kubelet and kube-proxy follow all objects of these kinds.
constexpr std::array<std::string_view, 5> kFollowedByGuests = {
    "csidrivers", "endpointslices", "runtimeclasses", "servicecidrs", "services"};

std::string_view guest_named_by(const Subject& user) {
  if (!user.in_group(guests::kGroup)) return "";
  return node_of_user(user);
}

// sign_for_guest() limits what can be requested.
bool may_request_certificate(const Subject& user, const Access& a, const View& view) {
  if (a.kind->builtin_resource() != "certificatesigningrequests" || !a.subresource.empty())
    return false;
  if (a.verb == Verb::Create) return true;
  if (a.name.empty() || !is_among(kGuestReads, a.verb)) return false;
  const Stored request = view.find(*a.kind, "", a.name);
  return request && request.object(*a.kind).field("spec.username") == user.user;
}

// The answer to a change reveals the Event.
bool may_write_event(const Access& a, std::string_view node, const View& view) {
  static const schema::KindInfo& kEvents = schema::builtin_kind("", "events");
  if (a.verb != Verb::Update && a.verb != Verb::Patch) return a.verb == Verb::Create;
  const Stored stored = a.name.empty() ? Stored() : view.find(kEvents, a.ns, a.name);
  if (!stored) return true;  // NotFound makes the kubelet create it again
  const Object object = stored.object(kEvents);
  const auto* event = object.as<core::v1::Event>();
  const std::string_view instance = text_of(event->reporting_instance());
  return instance == node || instance == std::string("kube-proxy-").append(node) ||
         (event->source() && text_of(event->source()->host()) == node);
}

// The permissions that our agents have by their rows in the table of actors, or don't need.
bool is_open_to_guest(const Access& a, std::string_view node, const View& view) {
  const std::string_view resource = a.kind->builtin_resource();
  if (!a.subresource.empty()) return false;
  if (resource == "events") return may_write_event(a, node, view);
  if (resource == "tokenreviews" || resource == "subjectaccessreviews")
    return a.verb == Verb::Create;
  // For flanneld. A guest's list has only the addresses and ranges.
  if (resource == "nodes") return a.verb == Verb::List && a.name.empty();
  if (resource == "resourceslices")
    return a.verb == Verb::DeleteCollection && a.selected_node == node;
  return is_among(kFollowedByGuests, resource) && is_among(kGuestReads, a.verb);
}

// Returns the verb with which our kubelet does the same. A gateway authorizes a guest's watch by
// Heads, because EventsAfter would return earlier versions, and the Pods of other nodes.
Verb verb_of_our_kubelet(const Access& a) {
  const std::string_view resource = a.kind->builtin_resource();
  if (resource == "csinodes" && (a.verb == Verb::Update || a.verb == Verb::Delete))
    return Verb::Patch;
  if (a.verb != Verb::List && a.verb != Verb::Heads) return a.verb;
  const bool names_one = !a.ns.empty() && !a.name.empty();
  if (names_one && (resource == "secrets" || resource == "configmaps")) return Verb::Get;
  return Verb::List;
}

}  // namespace

std::string_view guest_of(const wire::Identity* user) {
  if (user == nullptr) return "";
  return guest_named_by(subject_of(*user));
}

Object find_guest(std::string_view name, const View& view) {
  if (name.empty() || name.size() > kMaxName) return {};
  const Stored stored = view.find(guests::kind(), "", name);
  if (!stored || stored.object(guests::kind()).terminating()) return {};
  return stored.object(guests::kind());
}

std::string guest_address(std::string_view name, const View& view) {
  const Object guest = find_guest(name, view);
  return guest ? guest.field("spec.address").value_or("") : "";
}

bool is_guest_token(const Subject& user) {
  return user.in_group(guests::kTokenGroup);
}

bool may_guest(const Subject& user, const Access& a, const View& view) {
  if (a.past || view.past() || a.name.size() > kMaxName || a.ns.size() > kMaxNs) return false;
  if (is_guest_token(user)) return a.kind != nullptr && may_request_certificate(user, a, view);
  const std::string_view node = guest_named_by(user);
  if (!find_guest(node, view)) return false;
  if (a.kind == nullptr) return a.verb == Verb::EventsAfter && a.node == bus::kNetworkSelection;
  if (may_request_certificate(user, a, view) || is_open_to_guest(a, node, view)) return true;
  if (a.kind->group == "kubus.io" || !(is_among(kGuestReads, a.verb) || wire::is_write(a.verb)))
    return false;
  if (!a.subresource.empty() && a.subresource != "status" && a.subresource != "token") return false;
  Access ours = a;
  ours.verb = verb_of_our_kubelet(a);
  return may_kubelet(ours, node, view);
}

bool may_guest(const Subject& user, const Attributes& asked, const View& view) {
  // A guest's kubelet asks this when a gateway calls it.
  if (user.user == guests::kStandInUser) {
    return asked.group.empty() && asked.resource == "nodes" && !asked.subresource.empty() &&
           find_guest(asked.name, view);
  }
  const wire::VerbInfo* verb = wire::verb_named(asked.verb == "watch" ? "heads" : asked.verb);
  const schema::KindInfo* kind = view.kinds().by_resource(asked.group, asked.resource);
  if (verb == nullptr || kind == nullptr) return false;
  const std::string_view ns = kind->namespaced ? asked.ns : "";
  return may_guest(user, Access{"", nullptr, verb->verb, kind, ns, asked.name, asked.subresource},
                   view);
}

}  // namespace kubus::store
