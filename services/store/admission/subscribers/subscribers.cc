#include "services/store/admission/subscribers/subscribers.h"

#include <algorithm>

#include "schemas/admission/v1/admission_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

namespace json = boost::json;
using Texts = flatbuffers::Vector<flatbuffers::Offset<flatbuffers::String>>;

bool holds(const std::vector<std::string>& list, std::string_view word) {
  return std::any_of(list.begin(), list.end(),
                     [&](const std::string& s) { return s == word || s == "*"; });
}

// "*" doesn't include these: they change constantly, and waiting for them would stop the cluster.
bool must_be_named(const Target& t) {
  return !t.subresource.empty() || t.kind.builtin_resource() == "leases" ||
         t.kind.builtin_resource() == "events";
}

bool names_resource(const std::vector<std::string>& list, const Target& t) {
  std::string full = t.kind.resource;
  if (!t.subresource.empty()) full.append("/").append(t.subresource);
  return std::any_of(list.begin(), list.end(), [&](const std::string& s) {
    return s == full || (s == "*" && !must_be_named(t));
  });
}

bool rule_matches(const Subscriber::Rule& rule, const Target& t) {
  if (!rule.namespaces.empty() && !holds(rule.namespaces, t.ns)) return false;
  return holds(rule.groups, t.kind.group) && names_resource(rule.resources, t) &&
         holds(rule.operations, t.operation);
}

Subscriber subscriber_of(const Object& object) {
  Subscriber out;
  out.name = object.name();
  const auto* spec = object.as<admission::v1::AdmissionSubscriber>()->spec();
  if (spec == nullptr) return out;
  out.subject = text_of(spec->subject());
  if (out.subject.empty()) out.subject = out.name;
  out.ignore_failure = text_of(spec->failure_policy()) == "Ignore";
  out.timeout = std::chrono::seconds(spec->timeout_seconds().value_or(5));
  out.phase = text_of(spec->phase());
  out.order = spec->order().value_or(0);
  if (spec->rules() == nullptr) return out;
  for (const auto* rule : *spec->rules()) {
    out.rules.push_back({strings_of(rule->groups()), strings_of(rule->resources()),
                         strings_of(rule->operations()), strings_of(rule->namespaces())});
  }
  return out;
}

}  // namespace

bool Subscriber::matches(const Target& target) const {
  return std::ranges::any_of(rules, [&](const Rule& rule) { return rule_matches(rule, target); });
}

std::string Subscriber::title() const {
  return "admission subscriber " + in_quotes(name);
}

const schema::KindInfo& Subscribers::kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "admissionsubscribers");
  return kKind;
}

void Subscribers::read(const View& view) {
  all_.clear();
  ListPage page;
  if (!view.list({.kind = &kind(), .limit = 0}, &page)) return;
  for (const Stored& stored : page.items) all_.push_back(subscriber_of(stored.object(kind())));
}

std::vector<const Subscriber*> Subscribers::of(const Target& target) const {
  std::vector<const Subscriber*> out;
  // These two end rights, which no subscriber may prevent.
  std::string_view resource = target.kind.builtin_resource();
  if (&target.kind == &kind() || resource == "revocations" || resource == "logins") return out;
  for (const Subscriber& s : all_) {
    if (s.phase.empty() && s.matches(target)) out.push_back(&s);
  }
  return out;
}

Result<Buffer> shown_to_subscribers(const schema::KindInfo& kind, const json::value& value) {
  if (value.is_null()) return Buffer();
  if (!kind.confidential) return codec::from_value(kind, value, nullptr);
  json::object meta(object_in(value.get_object(), "metadata"));
  if (json::value* notes = meta.if_contains("annotations"); notes && notes->is_object())
    notes->get_object().erase("kubectl.kubernetes.io/last-applied-configuration");
  return codec::from_value(kind, json::object{{"metadata", std::move(meta)}}, nullptr);
}

void keep_identity(const json::object& metadata, json::value* object) {
  json::object& now = make_object(object->get_object(), "metadata");
  for (const char* fixed : {"name", "generateName", "namespace", "uid", "resourceVersion"})
    kinds::carry(metadata, now, fixed);
}

}  // namespace kubus::store
