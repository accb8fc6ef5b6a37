#include "services/store/subscriptions/rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <ratio>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/person.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/store/auth/credentials.h"
#include "services/store/auth/impersonation.h"
#include "services/store/auth/outside.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/kinds.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

constexpr uint64_t kMaxSubscriptions = 1000, kMaxSubscriptionsInNamespace = 250;

const schema::KindInfo& kind_of_secrets() {
  static const schema::KindInfo& kSecrets = schema::builtin_kind("", "secrets");
  return kSecrets;
}

json::value part_of(const Object& subscription, std::string_view field) {
  return codec::part_to_value(subscription.kind(), subscription.bytes(), field);
}

std::string_view secret_in_spec(JsonFields spec) {
  return text_in(object_in(spec, "target"), "secretName");
}

// Returns the uid of the User, ServiceAccount or token that a name stands for; "" if there is none.
std::string uid_behind(std::string_view name, bool actor, const View& view) {
  constexpr std::string_view kAccounts = "system:serviceaccount:";
  ObjectKey key{&schema::builtin_kind("kubus.io", "users"), "",
                std::string(actor ? outside_user(name) : name)};
  std::string token = actor ? "" : token::token_of_user(name);
  if (size_t colon = name.rfind(':'); name.starts_with(kAccounts) && colon >= kAccounts.size()) {
    key = {&schema::builtin_kind("", "serviceaccounts"),
           std::string(name.substr(kAccounts.size(), colon - kAccounts.size())),
           std::string(name.substr(colon + 1))};
  } else if (!token.empty()) {
    key = {&kind_of_secrets(), "kube-system", token::secret_name_of(token)};
  }
  if (key.name.empty() || key.name.size() > kMaxName || key.ns.size() > kMaxNs) return "";
  Stored found = view.find(key);
  if (!found) return "";
  Object object = found.object(*key.kind);
  if (!token.empty()) {
    auto read = token::read_join_token(object);
    if (!read || read->expired(view.time_ns() / std::nano::den)) return "";
  }
  return object.terminating() ? "" : std::string(object.uid());
}

// Returns the token of the User of that name; an empty one if there is none.
token::Person person_named(std::string_view name, const View& view) {
  static const schema::KindInfo& kUsers = schema::builtin_kind("kubus.io", "users");
  Stored found = name.empty() || name.size() > kMaxName ? Stored() : view.find(kUsers, "", name);
  return found ? token::Person::of(found.object(kUsers)) : token::Person();
}

// `authenticated`: the identity has come from a credential, not from an impersonation.
json::object recorded(const wire::Identity& identity, bool authenticated, const View& view) {
  Subject subject = subject_of(identity);
  json::array groups;
  for (std::string_view group : subject.groups) groups.emplace_back(group);
  json::object credential = authenticated ? credential_of(identity) : json::object();
  std::string uid = uid_behind(subject.user, false, view);
  token::Person person = person_named(subject.user, view);
  if (text_in(credential, "type") == kByLogin || person.expires != 0 || !person.groups.empty())
    uid += kLimitedUid;
  json::object out{{"name", subject.user}, {"groups", std::move(groups)}, {"uid", uid}};
  if (!credential.empty()) out["credential"] = std::move(credential);
  return out;
}

Status check_recorded_user(const json::object& user, int64_t now, const View& view) {
  std::string_view name = text_in(user, "name"), uid = text_in(user, "uid");
  if (uid.empty()) return {};
  bool actor = flag_in(user, "actor");
  std::string present = uid_behind(name, actor, view);
  if (text_in(object_in(user, "credential"), "type") == kByLogin) {
    if (present.empty()) return {};
    return Error(Code::kForbidden, fmt::format("the name \"{}\" now belongs to a User", name));
  }
  if (uid.ends_with(kLimitedUid)) uid.remove_suffix(kLimitedUid.size());
  if (uid != present || present.empty())
    return Error(Code::kForbidden, fmt::format("the user \"{}\" was deleted", name));
  token::Person person = actor ? token::Person() : person_named(name, view);
  if (!person.expired(now)) return {};
  return Error(Code::kForbidden, fmt::format("the user \"{}\" expired at {}", name,
                                             codec::format_time(person.expires)));
}

// `secret`: one that the writer must be allowed to get; "" if none.
Status check_writer(const json::object& user, const json::object& spec, std::string_view ns,
                    std::string_view secret, const Authorizer& authorizer, const Roles& roles,
                    const View& view) {
  PresentWriter writer(user, roles, view);
  if (Status st = writer.check(roles, view); !st) return st;
  RecordedIdentity identity(writer.get());
  Access access = identity.as_caller({});
  if (Status st = may_watch_all_of(access, spec, ns, authorizer, view); !st)
    return writer.explain(st);
  access.kind = &kind_of_secrets();
  access.ns = ns;
  access.name = secret;
  return access.name.empty() ? Status() : writer.explain(authorizer.authorize(access, view));
}

Status check_chooser(const json::object& spec, std::string_view ns, const Authorizer& authorizer,
                     const Roles& roles, const View& view) {
  std::string_view name = secret_in_spec(spec);
  Stored found = name.empty() ? Stored() : view.find(kind_of_secrets(), ns, name);
  if (!found) return {};
  Object secret = found.object(kind_of_secrets());
  auto text = secret.annotation(kChosenByAnnotation);
  if (!text) return {};
  boost::system::error_code malformed;  // then there is no known writer
  json::value chooser = json::parse(*text, malformed);
  Status st = check_writer(kinds::object_of(chooser), spec, ns, "", authorizer, roles, view);
  if (st) return st;
  return Error(Code::kForbidden,
               fmt::format("\"{}\" chose the recipient in the Secret {} and has lost a right: {}; "
                           "check the Secret, then give it a new annotation {}",
                           text_in(chooser, "name"), name, st.error().message,
                           subscriptions::kAdoptAnnotation));
}

std::string_view annotation_in(const json::value& object, std::string_view key) {
  return text_in(object_in(object_in(object, "metadata"), "annotations"), key);
}

bool is_adopted(const ObjectWrite& write) {
  std::string_view now = annotation_in(write.now, subscriptions::kAdoptAnnotation);
  return !now.empty() && now != annotation_in(write.old, subscriptions::kAdoptAnnotation);
}

// "" removes the record.
void set_chooser(json::value& secret, std::string_view chooser) {
  if (annotation_in(secret, kChosenByAnnotation) == chooser) return;
  json::object& meta = make_object(secret.get_object(), "metadata");
  json::object& annotations = make_object(meta, "annotations");
  if (chooser.empty())
    annotations.erase(kChosenByAnnotation);
  else
    annotations[kChosenByAnnotation] = chooser;
  if (annotations.empty()) meta.erase("annotations");
}

Status admit_recipient(const ObjectWrite& write, const Authorizer& authorizer, const View& view) {
  const json::object &before = object_in(write.old, "data"), &now = object_in(write.now, "data");
  auto unchanged = [&](const char* key) { return kinds::same(before, now, key); };
  if (std::ranges::all_of(kRecipientKeys, unchanged) && !is_adopted(write)) {
    set_chooser(write.now, annotation_in(write.old, kChosenByAnnotation));
    return {};
  }
  Access access;
  access.actor = write.actor;
  access.identity = write.identity;
  std::vector<Object> users = users_of_secret(write.ns, write.name, view);
  for (const Object& subscription : users) {
    Status st = may_watch_all_of(access, kinds::object_of(part_of(subscription, "spec")), write.ns,
                                 authorizer, view);
    if (st) continue;
    return kinds::forbidden(
        *write.kind, write.name,
        fmt::format("it decides who receives the changes of the Subscription \"{}\", so it needs "
                    "the right to watch them: {}",
                    subscription.name(), st.error().message));
  }
  set_chooser(write.now, users.empty() ? "" : json::serialize(recorded_writer(write, view)));
  return {};
}

Status check_subscription_count(const ObjectWrite& write, const View& view) {
  if (view.count(*write.kind, std::string(write.ns)) < kMaxSubscriptionsInNamespace &&
      view.count(*write.kind, std::nullopt) < kMaxSubscriptions)
    return {};
  return kinds::forbidden(*write.kind, write.name,
                          fmt::format("a namespace can have {} Subscriptions, and the cluster {}",
                                      kMaxSubscriptionsInNamespace, kMaxSubscriptions));
}

// Returns the revision after which a new Subscription begins.
Result<Revision> first_position(const ObjectWrite& write, const View& view) {
  std::string_view since = text_in(object_in(write.now, "spec"), "since");
  if (since.empty()) return write.revision;
  auto invalid = [&](const std::string& why) {
    validation::FieldErrors errors;
    errors.invalid("spec.since", json::value(since), why);
    return errors.error("Subscription", write.name);
  };
  if (auto revision = parse_integer<uint64_t>(since)) {
    if (Revision(*revision) >= write.revision) return invalid("this revision lies in the future");
    return Revision(*revision);
  }
  const int64_t now = view.time_ns() / std::nano::den;  // of the last change
  auto time = codec::parse_time(since);
  if (auto age = parse_duration(since.substr(since.starts_with('-') ? 1 : 0)))
    time = now - *age / std::chrono::seconds(1);
  if (!time || *time <= 0)
    return invalid(
        "must be a revision, a time such as 2026-01-31T08:00:00Z, or an age such as -1h");
  constexpr int64_t kMaxSecondsAhead = 60;
  if (*time > now + kMaxSecondsAhead) return invalid("this time lies in the future");
  if (*time > now) return write.revision;
  // For a start that has left the history, the first message reports the gap.
  auto found = view.revision_at(*time * std::nano::den);
  if (!found && found.error().code == Code::kExpired) return Revision();
  return found;
}

}  // namespace

bool gets_new_writer(const ObjectWrite& write) {
  return write.old.is_null() || value_in(write.old, "spec") != value_in(write.now, "spec") ||
         is_adopted(write);
}

RecordedIdentity::RecordedIdentity(const json::object& user) : is_actor_(flag_in(user, "actor")) {
  wire::IdentityT identity;
  identity.user = text_in(user, "name");
  for (const json::value& group : array_in(user, "groups"))
    identity.groups.emplace_back(kinds::text_of(group));
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::Identity::Pack(builder, &identity));
  buffer_ = builder.Release();
}

const wire::Identity& RecordedIdentity::get() const {
  return *flatbuffers::GetRoot<wire::Identity>(buffer_.data());
}

Access RecordedIdentity::as_caller(Access access) const {
  access.actor = is_actor_ ? text_of(get().user()) : "gateway";
  access.identity = is_actor_ ? nullptr : &get();
  return access;
}

json::object recorded_writer(const ObjectWrite& caller, const View& view) {
  if (caller.recorded != nullptr) return *caller.recorded;
  if (caller.identity == nullptr)
    return {{"name", caller.actor}, {"actor", true}, {"uid", uid_behind(caller.actor, true, view)}};
  json::object out = recorded(*caller.identity, caller.impersonator == nullptr, view);
  if (caller.impersonator != nullptr)
    out["impersonator"] = recorded(*caller.impersonator, true, view);
  return out;
}

PresentWriter::PresentWriter(const json::object& user, const Roles& roles, const View& view)
    : writer_(user, json::storage_ptr()) {
  bool impersonated = !object_in(writer_, "impersonator").empty();
  lapse_ = roles.credentials().narrow_groups(
      impersonated ? &make_object(writer_, "impersonator") : &writer_, view);
}

Status PresentWriter::check(const Roles& roles, const View& view) const {
  const json::object& impersonator = object_in(writer_, "impersonator");
  for (const json::object* user : {&writer_, &impersonator}) {
    if (Status st = check_recorded_user(*user, roles.credentials().now(), view); !st) return st;
  }
  if (text_in(writer_, "name").empty()) return Error(Code::kForbidden, "it has no known writer");
  if (roles.credentials().revoked(view).covers_writer(writer_)) {
    std::string_view name = text_in(revocations::authenticated_part(writer_), "name");
    return Error(Code::kForbidden,
                 revocations::lacks_credential(writer_)
                     ? fmt::format("a certificate of \"{}\" was revoked, and an earlier release "
                                   "didn't record which one wrote this",
                                   name)
                     : fmt::format("the certificate of \"{}\" was revoked", name));
  }
  if (impersonator.empty()) return {};
  return explain(check_impersonation(RecordedIdentity(impersonator).get(),
                                     RecordedIdentity(writer_).get(), roles, view));
}

Status PresentWriter::explain(Status access) const {
  if (access || lapse_.empty() || access.error().code != Code::kForbidden) return access;
  return Error(Code::kForbidden,
               fmt::format("{}: {}; {}", lapse_, access.error().message, logins::kResumes));
}

std::vector<Object> stored_objects(const schema::KindInfo& kind, std::string_view ns,
                                   const View& view) {
  ListQuery query;
  query.kind = &kind;
  if (!ns.empty()) query.ns = std::string(ns);
  query.limit = 0;
  query.max_bytes = query.max_work = SIZE_MAX;
  ListPage page;
  std::vector<Object> out;
  if (!view.list(query, &page)) return out;
  for (const Stored& stored : page.items) out.push_back(stored.object(kind));
  return out;
}

std::vector<Object> users_of_secret(std::string_view ns, std::string_view secret,
                                    const View& view) {
  std::vector<Object> out = stored_objects(subscriptions::kind(), ns, view);
  std::erase_if(out,
                [&](const Object& one) { return one.field("spec.target.secretName") != secret; });
  return out;
}

Status may_watch_all_of(Access access, const json::object& spec, std::string_view ns,
                        const Authorizer& authorizer, const View& view) {
  validation::FieldErrors errors;
  json::object scope;  // checking the paths of the other filters is slow
  for (const char* key : {"kinds", "namespaces", "names"}) kinds::carry(spec, scope, key);
  subscriptions::Filter filter = subscriptions::parse_filter(scope, ns, view.kinds(), &errors);
  if (!errors.empty()) return errors.error("Subscription", "");
  if (filter.events.kinds.empty()) filter.events.kinds.push_back(nullptr);
  if (filter.namespaces.empty()) filter.namespaces.emplace_back();
  if (filter.events.names.size() == 1) access.name = filter.events.names.front();
  access.verb = wire::Verb::EventsAfter;
  for (const schema::KindInfo* kind : filter.events.kinds) {
    for (const std::string& in : filter.namespaces) {
      access.kind = kind;
      access.ns = kind == nullptr || kind->namespaced ? std::string_view(in) : "";
      Status st = authorizer.authorize(access, view);
      if (!st) return kind == nullptr ? forbidden(user_of(access), attributes_of(access)) : st;
    }
  }
  return {};
}

Status admit_for_subscriptions(const ObjectWrite& write, const Authorizer& authorizer,
                               const Roles& roles, const View& view) {
  if (write.kind == &kind_of_secrets()) return admit_recipient(write, authorizer, view);
  if (write.kind != &subscriptions::kind() || !gets_new_writer(write)) return {};
  if (Status st = !write.old.is_null() ? Status() : check_subscription_count(write, view); !st)
    return st;
  json::object writer = recorded_writer(write, view);
  const json::object& spec = object_in(write.now, "spec");
  Status rights =
      check_writer(writer, spec, write.ns, secret_in_spec(spec), authorizer, roles, view);
  if (!rights) {
    return kinds::forbidden(
        *write.kind, write.name,
        fmt::format("it has the rights of its writer: {}", rights.error().message));
  }
  json::object& status = make_object(write.now.get_object(), "status");
  if (write.old.is_null()) {
    auto position = first_position(write, view);
    if (!position) return position.error();
    status["position"] = position->value();
  }
  status["writer"] = std::move(writer);
  return {};
}

std::optional<Status> authorize_delivery(const Access& a, const Authorizer& authorizer,
                                         const Roles& roles, const View& view) {
  if (a.actor != subscriptions::kActor || a.identity != nullptr || a.verb != wire::Verb::Get ||
      a.past || a.ns.size() > kMaxNs || a.name.size() > kMaxName)
    return std::nullopt;
  constexpr std::string_view kFor = "subscription=";
  bool of_secret = a.kind == &kind_of_secrets() && a.label_selector.starts_with(kFor);
  if (!of_secret && a.kind != &subscriptions::kind()) return std::nullopt;
  std::string_view name = of_secret ? a.label_selector.substr(kFor.size()) : a.name;
  Stored found = name.size() > kMaxName ? Stored() : view.find(subscriptions::kind(), a.ns, name);
  if (!found) return of_secret ? std::nullopt : std::optional(Status());
  Object subscription = found.object(subscriptions::kind());
  json::value whole_spec = part_of(subscription, "spec"), status = part_of(subscription, "status");
  const json::object& spec = kinds::object_of(whole_spec);
  if (of_secret && secret_in_spec(spec) != a.name) return std::nullopt;
  Status st = check_writer(object_in(status, "writer"), spec, a.ns, secret_in_spec(spec),
                           authorizer, roles, view);
  return st ? check_chooser(spec, a.ns, authorizer, roles, view) : st;
}

}  // namespace kubus::store
