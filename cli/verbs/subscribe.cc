#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/rand.h>

#include <array>
#include <boost/json.hpp>
#include <cstdio>

#include "agents/machine/session/waiting.h"
#include "bus/kit/requests.h"
#include "cli/apply/applying.h"
#include "cli/objects/command_group.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "cli/subscriptions/subscription_target.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::cli::verb_subscribe {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  add_namespace_options(options);
  options->text("name", "NAME", "The Subscription to create or replace (default: KIND-TARGET)");
  options->text("selector,l", "SELECTOR", "Labels of the object before or after the change");
  options->list("path", "PATH", "Only changes of this field or fields in it, as in spec.template");
  options->list("where", "PATH=VALUE", "Only objects with this value, as in type=Warning; also !=");
  options->list("only", "WHAT", "created, deleted, spec or status; a,b means either");
  options->text("by", "WHO", "people, programs or system");
  options->text("explain", "on|off",
                "Name the cause of a Problem and the way back (default: on for a new Subscription "
                "of problems)");
  options->text("severity", "LEVEL",
                "Only messages of at least this severity: warning or critical");
  options->text("group", "on|off",
                "Report incidents instead of each Problem (default: on for a new "
                "Subscription to a chat or e-mail)");
  options->text("since", "POINT", "Start a new Subscription after this revision, time or age");
  add_target_options(options);
  options->flag("test", "Send a sample and report the target's answer");
  add_timeout_option(options, "45s");
  add_dry_run_option(options);
  options->text("output,o", "FORMAT", "yaml or json");
}

Error usage_error(std::string message) {
  return {Code::kBadRequest, std::move(message)};
}

// What the command line asks for.
struct Plan {
  Manifest subscription;
  SubscriptionTarget target = {};
  json::object unhidden = {};  // spec.target before hide_credentials(), as 0.3.0 wrote it

  json::object& spec() { return make_object(subscription.value.as_object(), "spec"); }
  // The Secret that this command creates if the target needs one, and that the Subscription owns.
  std::string own_secret() const { return "subscription-" + subscription.key.name; }
  void set_target(SubscriptionTarget chosen) {
    target = std::move(chosen);
    spec()["target"] = target.fields;
  }
  ObjectKey secret_key(const std::string& name) const {
    return {&schema::builtin_kind("", "secrets"), subscription.key.ns, name};
  }
};

ObjectKey subscription_key(const Invocation& call, const std::string& name) {
  return {&schema::builtin_kind("kubus.io", "subscriptions"), call.options.text("namespace"), name};
}

// `spec` has the field explain if it selects Problems.
Status add_message_options(const OptionValues& options, json::object* spec) {
  for (const char* option : {"explain", "group"}) {
    if (!options.given(option)) continue;
    if (options.text(option) != "on" && options.text(option) != "off")
      return usage_error(fmt::format("--{} takes on or off", option));
    if (!spec->contains("explain"))
      return usage_error(fmt::format("--{} needs the kind problems", option));
    (*spec)[option] = options.text(option) == "on";
  }
  for (const char* option : {"severity", "since"}) {
    if (options.given(option)) (*spec)[option] = options.text(option);
  }
  return {};
}

Result<json::object> filter_of(const Invocation& call) {
  const OptionValues& options = call.options;
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  json::object spec;
  auto add = [&](const char* field, const std::string& text) {
    json::array& list = make_array(spec, field);
    if (std::ranges::count(list, json::value(text)) == 0) list.emplace_back(text);
  };
  for (const Selection& s : *selections) {
    const schema::KindInfo& kind = *s.kind;
    bool is_own = kind.group.empty() || kind.group == "kubus.io";
    add("kinds", is_own ? kind.resource : fmt::format("{}.{}", kind.resource, kind.group));
    if (kind.builtin_resource() == "problems" && options.flag("all-namespaces"))
      add("kinds", "clusterproblems");
    if (subscriptions::is_problem(&kind)) spec["explain"] = true;
    for (const std::string& name : s.names) add("names", name);
  }
  if (array_in(spec, "kinds").size() > 1 && spec.contains("names"))
    return usage_error("named objects must be of one kind; create a Subscription for each kind");
  if (options.flag("all-namespaces")) add("namespaces", "*");
  for (const std::string& path : options.list("path")) add("changed", path);
  for (const std::string& condition : options.list("where")) add("where", condition);
  for (const std::string& words : options.list("only")) {
    for (const std::string& word : split(words, ',')) add("only", word);
  }
  if (options.given("selector")) spec["labels"] = options.text("selector");
  if (options.given("by")) spec["by"] = options.text("by");
  if (Status s = add_message_options(options, &spec); !s) return s.error();
  return spec;
}

Result<json::object> filter_of_heartbeat(const Invocation& call) {
  constexpr std::array kFilters{"selector", "path",     "where", "only", "by",
                                "explain",  "severity", "group", "since"};
  auto is_given = [&](const char* option) { return call.options.given(option); };
  if (!call.words.empty() || std::ranges::any_of(kFilters, is_given))
    return usage_error("a heartbeat has no kind and no filter: `kubus subscribe --heartbeat URL`");
  json::object spec;
  make_array(spec, "kinds").emplace_back("clusterproblems");
  return spec;
}

Result<Plan> plan_of(const Invocation& call) {
  bool is_heartbeat = call.options.given("heartbeat");
  auto spec = is_heartbeat ? filter_of_heartbeat(call) : filter_of(call);
  if (!spec) return spec.error();
  auto type = target_type_of(call.options);
  if (!type) return type.error();
  std::string name = call.options.text("name");
  if (name.empty() && is_heartbeat) name = "heartbeat";
  if (name.empty()) {
    std::string_view kind = array_in(*spec, "kinds").front().as_string();
    name = fmt::format("{}-{}", kind.substr(0, kind.find('.')), to_lower(*type));
  }
  ObjectKey key = subscription_key(call, name);
  json::object object{{"apiVersion", key.kind->api_version()},
                      {"kind", key.kind->kind},
                      {"metadata", {{"name", key.name}, {"namespace", key.ns}}},
                      {"spec", *std::move(spec)}};
  Plan plan{{"subscribe", key, std::move(object)}};
  auto target = target_of(call.options, plan.own_secret());
  if (!target) return target.error();
  plan.unhidden = target->fields;
  plan.set_target(*std::move(target));
  return plan;
}

json::value value_of(const Object& object) {
  return codec::to_value(object.kind(), object.bytes());
}

// Reports now what would otherwise appear only in the Subscription's status.
Status check_secret(Session& session, Plan& plan) {
  ObjectKey key = plan.secret_key(string_in(plan.target.fields, "secretName"));
  if (key.name.empty() || plan.target.has_own_secret()) return {};
  bool needs_url =
      !plan.target.fields.contains("url") && text_in(plan.target.fields, "type") != "PagerDuty";
  auto secret = session.get(key);
  if (!secret && secret.error().code != Code::kNotFound) return secret.error();
  if (!secret) {
    return Error(Code::kNotFound,
                 fmt::format("there is no Secret {0} in the namespace {1}; create it with `kubectl "
                             "create secret generic {0} -n {1} --from-literal={2}`",
                             key.name, key.ns, needs_url ? "url=https://…" : "token=…"));
  }
  json::value whole = value_of(*secret);
  std::vector<std::string> keys;
  for (const auto& entry : object_in(whole, "data")) keys.emplace_back(entry.key());
  constexpr std::array kCredentials{"token", "username", "signing-key", "ca.crt", "http-headers"};
  bool usable = needs_url ? std::ranges::count(keys, "url") > 0
                          : std::ranges::find_first_of(keys, kCredentials) != keys.end();
  if (usable) return {};
  return Error(Code::kInvalid,
               fmt::format("the Secret {} needs the key {}; its keys: {}", key.name,
                           needs_url ? "url" : "token, username, signing-key or ca.crt",
                           keys.empty() ? "none" : fmt::format("{}", fmt::join(keys, ", "))));
}

// Without --explain, an existing Subscription keeps its messages and the labels of its alerts, and
// a cluster of an earlier release gets no field that it lacks.
void settle_explain(Session& session, Plan& plan, bool given) {
  if (!plan.spec().contains("explain") || (given && flag_in(plan.spec(), "explain"))) return;
  auto present = session.get(plan.subscription.key);
  // --explain off sends false, because an apply without the field leaves another manager's value.
  if (present && flag_in(object_in(value_of(*present), "spec"), "explain")) return;
  if (present || given) {
    plan.spec().erase("explain");
    return;
  }
  auto checked = apply_manifest(session, plan.subscription, {.force = true, .dry_run = true});
  // If the request is bad for another reason than an unknown field, the write reports that.
  if (!checked && checked.error().code == Code::kBadRequest) plan.spec().erase("explain");
}

// Without --name, the command must not replace a different Subscription with the default name.
Status check_is_not_replaced(Session& session, Plan& plan) {
  const ObjectKey& key = plan.subscription.key;
  auto present = session.get(key);
  if (!present) return present.error().code == Code::kNotFound ? Status() : present.error();
  json::object spec = object_in(value_of(*present), "spec");
  // The store sets the first, and the second has had its effect.
  for (const char* field : {"group", "since"}) {
    if (!plan.spec().contains(field)) spec.erase(field);
  }
  bool is_unhidden = plan.unhidden != plan.target.fields && spec["target"] == plan.unhidden;
  if (is_unhidden) spec["target"] = plan.target.fields;
  bool same = spec == plan.spec();
  if (same && !is_unhidden && !plan.target.secret.empty()) {
    auto secret = session.get(plan.secret_key(plan.own_secret()));
    same = !secret || std::ranges::all_of(plan.target.secret, [&](const auto& entry) {
      return text_in(object_in(value_of(*secret), "data"), entry.first) ==
             codec::base64(as_bytes(entry.second));
    });
  }
  if (same) return {};
  return Error(Code::kAlreadyExists,
               fmt::format("the Subscription {0} exists with other settings; choose another name "
                           "with --name, or replace it with --name {0}",
                           key.name));
}

// Stores the credentials, and keeps or creates the signing key. Returns whether it created a key.
Result<bool> write_own_secret(Session& session, const Plan& plan, bool dry_run = false) {
  ObjectKey key = plan.secret_key(plan.own_secret());
  auto present = session.get(key);
  if (!present && present.error().code != Code::kNotFound) return present.error();
  json::object before = present ? object_in(value_of(*present), "data") : json::object(), data;
  for (const auto& [name, value] : plan.target.secret) data[name] = codec::base64(as_bytes(value));
  bool new_key = plan.target.signs && !before.contains("signing-key");
  if (new_key) {
    std::array<uint8_t, 32> random{};
    if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
      return Error(Code::kInternal, "can't generate a signing key");
    data["signing-key"] = codec::base64(as_bytes("whsec_" + codec::base64(random)));
  } else if (plan.target.signs) {
    data["signing-key"] = before["signing-key"];
  }
  if (data == before) return false;
  json::object secret{{"apiVersion", "v1"},
                      {"kind", "Secret"},
                      {"metadata", {{"name", key.name}, {"namespace", key.ns}}},
                      {"data", std::move(data)}};
  auto done = apply_manifest(session, {"subscribe", key, std::move(secret)},
                             {.force = true, .dry_run = dry_run});
  if (!done) return done.error();
  return new_key;
}

// Commands of 0.3.0 keep working where that isn't possible: with the user's own Secret, without the
// right to write one, and for headers in a cluster of that release.
void hide_credentials(Session& session, Plan* plan) {
  if (plan->target.fields.contains("secretName") && !plan->target.has_own_secret()) return;
  Plan hidden = *plan;
  bool headers = plan->target.fields.contains("headers");
  if (headers) {
    Plan probe = *plan;
    probe.spec()["severity"] = "info";  // came with the key http-headers
    headers = bool(apply_manifest(session, probe.subscription, {.force = true, .dry_run = true}));
  }
  hidden.set_target(with_hidden_credentials(plan->target, plan->own_secret(), headers));
  if (hidden.target.fields != plan->target.fields && write_own_secret(session, hidden, true))
    *plan = std::move(hidden);
}

Status patch_metadata(Session& session, const ObjectKey& key, json::object metadata) {
  json::object patch;
  patch["metadata"] = std::move(metadata);
  auto answer = call_in_command(session, kit::merge_patch_request(key, json::serialize(patch), {}));
  return answer ? Status() : Status(answer.error());
}

// The Secret is deleted with the Subscription.
Status adopt_own_secret(Session& session, const Plan& plan) {
  const ObjectKey& key = plan.subscription.key;
  auto owner = session.get(key);
  if (!owner) return owner.error();
  json::object metadata;
  make_array(metadata, "ownerReferences")
      .push_back(json::object{{"apiVersion", key.kind->api_version()},
                              {"kind", key.kind->kind},
                              {"name", key.name},
                              {"uid", owner->uid()}});
  return patch_metadata(session, plan.secret_key(plan.own_secret()), std::move(metadata));
}

// Returns "created", "configured" or "unchanged". Notes go to standard error.
Result<const char*> write_plan(Session& session, Plan& plan, bool dry_run, bool may_replace) {
  auto checked = apply_manifest(session, plan.subscription, {.force = true, .dry_run = true});
  if (!checked) return checked;
  if (Status s = may_replace ? Status() : check_is_not_replaced(session, plan); !s)
    return s.error();
  if (dry_run) return checked;
  auto secret_revision = [&] {
    if (!plan.target.has_own_secret()) return Revision();
    auto secret = session.get(plan.secret_key(plan.own_secret()));
    return secret ? secret->revision() : Revision();
  };
  const Revision before = secret_revision();
  bool is_new = plan.target.has_own_secret() && !before;
  Result<bool> new_key = plan.target.has_own_secret() ? write_own_secret(session, plan) : false;
  if (!new_key) {
    return Error(new_key.error().code,
                 fmt::format("can't write the Secret {}: {}; name an existing one with --secret",
                             plan.own_secret(), new_key.error().message));
  }
  auto done = apply_manifest(session, plan.subscription, {.force = true});
  if (Status s = done && is_new ? adopt_own_secret(session, plan) : Status(); !s) return s.error();
  if (done && *new_key) {
    fmt::print(stderr,
               "The receiver can verify requests with this key:\n  kubus get secret {} -n {} -o "
               "'jsonpath={{.data.signing-key}}' | base64 -d\n",
               plan.own_secret(), plan.subscription.key.ns);
  }
  if (done && *done == std::string_view("unchanged") && secret_revision() != before)
    return "configured";
  return done;
}

Status send_sample(Session& session, const Invocation& call, const ObjectKey& key) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  std::string id = session.host().ports().random.uuid();
  json::object metadata;
  make_object(metadata, "annotations")[subscriptions::kTestAnnotation] = id;
  if (Status s = patch_metadata(session, key, std::move(metadata)); !s) return s;
  json::value status;
  bool deleted = false;
  Status answered =
      await_object(session, key, machine::Deadline(session, *timeout), [&](const Object& now) {
        deleted = !now;
        if (now) status = codec::part_to_value(*key.kind, now.bytes(), "status");
        return deleted || text_in(object_in(status, "test"), "id") == id;
      });
  if (deleted) return Error(Code::kNotFound, "the Subscription was deleted");
  if (!answered) {
    return Error(answered.error().code,
                 fmt::format("{} waiting for the sample's result; `kubus status` shows whether the "
                             "cluster runs Subscriptions",
                             answered.error().message));
  }
  if (std::string_view error = text_in(object_in(status, "test"), "error"); !error.empty()) {
    return Error(Code::kInvalid,
                 fmt::format("the sample wasn't delivered: {0}. The Subscription stays; try again "
                             "with `kubus subscribe --test --name {1} -n {2}`, or correct your "
                             "command and add --name {1}",
                             printable(error), key.name, key.ns));
  }
  std::string_view target = text_in(status, "target");
  fmt::print(call.options.given("output") ? stderr : stdout, "{} accepted a sample\n",
             target.empty() ? "The target" : printable(target));
  return {};
}

Status report(const Invocation& call, const Plan& plan, const char* outcome) {
  const Manifest& m = plan.subscription;
  bool dry_run = call.options.flag("dry-run") || is_client_dry_run(call);
  if (dry_run && plan.target.has_own_secret()) {
    std::vector<std::string> keys;
    for (const auto& [key, value] : plan.target.secret) keys.push_back(key);
    if (plan.target.signs) keys.emplace_back("signing-key");
    fmt::print(stderr, "Without --dry-run, this also creates the Secret {} with the key {}.\n",
               plan.own_secret(), fmt::join(keys, " and the key "));
  }
  if (with_hidden_credentials(plan.target, plan.own_secret(), true).secret != plan.target.secret) {
    fmt::print(
        stderr,
        "Warning: whoever may read the Subscription sees its URL and headers. If they contain a "
        "credential, put it into a Secret as the key url or http-headers, and use --secret.\n");
  }
  if (!call.options.given("output")) {
    fmt::print("{} {}{}\n", display_name(*m.key.kind, m.key.name), outcome,
               dry_run ? " (dry run)" : "");
    std::fflush(stdout);
    return {};
  }
  auto bytes = codec::from_value(*m.key.kind, m.value, nullptr);
  if (!bytes) return bytes.error();
  ObjectPrinter printer(call.options.text("output") == "json" ? Output::kJson : Output::kYaml, {});
  return printer.print({Object::trusted(*m.key.kind, Payload(*std::move(bytes)))}, true, 0);
}

Status test_existing(const Invocation& call) {
  if (!call.options.given("name") || target_type_of(call.options))
    return usage_error("name a kind, as in `kubus subscribe problems`, or only --test --name NAME");
  auto session = open_session(call);
  if (!session) return session.error();
  return send_sample(**session, call, subscription_key(call, call.options.text("name")));
}

Status run(const Invocation& call) {
  const OptionValues& options = call.options;
  bool dry_run = options.flag("dry-run") || is_client_dry_run(call), test = options.flag("test");
  if (dry_run && test) return usage_error("--test can't be combined with --dry-run");
  if (options.given("output") && options.text("output") != "yaml" &&
      options.text("output") != "json")
    return usage_error("--output takes yaml or json");
  if (auto timeout = timeout_of(call); !timeout) return timeout.error();
  if (test && call.words.empty() && !options.given("heartbeat")) return test_existing(call);
  auto plan = plan_of(call);
  if (!plan) return plan.error();
  if (is_client_dry_run(call)) return report(call, *plan, "checked");
  auto session = open_session(call);
  if (!session) return session.error();
  if (Status s = check_secret(**session, *plan); !s) return s;
  settle_explain(**session, *plan, options.given("explain"));
  // A printed manifest would be useless without the Secret.
  if (!dry_run || !options.given("output")) hide_credentials(**session, &*plan);
  auto outcome = write_plan(**session, *plan, dry_run, options.given("name"));
  if (!outcome) return outcome.error();
  if (Status s = report(call, *plan, *outcome); !s) return s;
  return test ? send_sample(**session, call, plan->subscription.key) : Status();
}

}  // namespace

extern const Verb kVerb{
    .name = "subscribe",
    .group = VerbGroup::kIntegration,
    .summary = "Send problems or changes to a chat, e-mail, a webhook or a monitoring system",
    .usage = {"subscribe KIND [NAME…] [options]", "subscribe --heartbeat URL",
              "subscribe --test --name NAME"},
    .details =
        "Creates a Subscription, which the cluster runs with your rights. `kubus get "
        "subscriptions` shows its state, and `kubus delete` ends it. With -A, `problems` includes "
        "those of nodes. Without --secret, the command stores credentials in the "
        "Secret subscription-NAME, which is deleted with the Subscription.",
    .examples =
        {{"kubus subscribe problems -n shop --slack-secret chat --test"},
         {"kubus subscribe problems -A --severity critical --ntfy https://ntfy.sh/TOPIC"},
         {"kubus subscribe --heartbeat https://hc-ping.com/UUID"},
         {"kubus subscribe deployments --by people --webhook https://example.org/in"},
         {"kubus subscribe problems -A --alertmanager http://alerts.monitoring.svc:9093"},
         {"kubus subscribe events --where type=Warning --otlp http://otel.monitoring.svc:4318"},
         {"kubus subscribe pods --nats pods --dry-run -o yaml"}},
    .declare = declare,
    .run = run,
    .scope = VerbScope::kAnywhere,
};

}  // namespace kubus::cli::verb_subscribe
