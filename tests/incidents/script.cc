#include "tests/incidents/script.h"

#include <fmt/format.h>

#include "bus/kit/requests.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/patch/patch.h"
#include "services/common/host/pki/pki.h"

namespace kubus::incidents {
namespace {

// Longer than the longest pause between two starts of a container.
constexpr int kPatienceSeconds = 400;

// Replaces "$body" by the body, and the member "...: FIELD" by the members of the body's field.
void insert_body(const json::value& body, json::value& into) {
  if (into == "$body") {
    into = body;
  } else if (into.is_array()) {
    for (json::value& item : into.get_array()) insert_body(body, item);
  } else if (into.is_object()) {
    std::string field = string_in(into, "...");
    into.get_object().erase("...");
    for (auto& member : into.get_object()) insert_body(body, member.value());
    const json::value& more = field == "$body" ? body : value_in(body, field);
    if (more.is_object()) patch::merge_patch(into, more);
  }
}

wire::RequestT request_of(const std::string& verb, const ObjectKey& key, const json::value& body,
                          kit::WriteOptions options) {
  if (verb == "delete") return kit::delete_request(key, std::nullopt, options);
  if (verb == "exec") {
    wire::RequestT request = kit::request_for(wire::Verb::Connect, key);
    wire::OperationT& operation = *request.operations[0];
    operation.subresource = verb;
    operation.connect = std::make_unique<wire::ConnectT>();
    operation.connect->command = json::value_to<std::vector<std::string>>(body);
    operation.connect->out = true;
    return request;
  }
  if (verb == "create") {
    json::object object = body.is_null() ? json::object() : body.as_object();
    object["apiVersion"] = key.kind->api_version();
    object["kind"] = key.kind->kind;
    make_object(object, "metadata")["name"] = key.name;
    return must(kit::create_request(*key.kind, key.ns, object, options));
  }
  if (verb == "status" || verb == "resize")
    options.subresource = verb;
  else if (verb != "patch" && verb != "merge")
    throw StepFailed("unknown step");
  wire::RequestT request = kit::merge_patch_request(key, json::serialize(body), options);
  request.operations[0]->field_validation = wire::FieldValidation::Strict;
  if (verb == "patch" || verb == "resize")
    request.operations[0]->patch_type = wire::PatchType::Strategic;
  return request;
}

}  // namespace

void Script::run(const json::value& steps) {
  if (steps.is_null()) return;
  if (steps.is_array()) {
    for (const json::value& step : steps.get_array()) run(step);
    return;
  }
  const auto* member = steps.is_object() ? steps.get_object().begin() : nullptr;
  std::string line = filled(member ? std::string(member->key()) : plain(steps));
  json::value body = member ? member->value() : json::value();
  Words words = split(line, ' ');
  try {
    if (member && steps.get_object().size() > 1) throw StepFailed("a step has only one key");
    if (!run_direction(words, body) && !run_macro(words, body)) write(words, body);
  } catch (const std::exception& error) {
    throw StepFailed(fmt::format("{}: {}", line, error.what()));
  }
}

std::string Script::filled(const std::string& text) const {
  return expanded(text, [this](const std::string& name) {
    if (name == "now") return codec::format_time(stage_.now_seconds());
    return name == "serial" ? std::to_string(writes_) : stage_.facts.get(name);
  });
}

ObjectKey Script::key_of(const std::string& name) {
  Words parts = split(filled(name), '/');
  ObjectKey key{&stage_.kind(parts.at(0)), parts.size() > 2 ? parts[1] : "shop", parts.back()};
  if (!key.kind->namespaced) key.ns.clear();
  if (!key.name.ends_with('*')) return key;
  key.name.pop_back();
  for (const Object& object : stage_.all(*key.kind)) {
    if (object.ns() == key.ns && object.name().starts_with(key.name)) return object.key();
  }
  return key;
}

bool Script::run_macro(const Words& words, const json::value& body) {
  const json::value& macro = value_in(object_in(common_, "macros"), words.at(1));
  if (macro.is_null()) return false;
  std::string text = replaced(json::serialize(macro), "$who", words[0]);
  for (size_t i = 2; i < words.size(); ++i) {
    text = replaced(text, fmt::format("${}", i - 1), words[i]);
    if (i == 2) text = replaced(text, "$name", split(words[i], '/').back());
  }
  json::value steps = json::parse(text);
  insert_body(body, steps);
  run(steps);
  return true;
}

// Runs the steps that no author makes. Returns false for the others.
bool Script::run_direction(const Words& words, const json::value& body) {
  const std::string& verb = words.at(0);
  if (verb == "wait") {
    wait(std::stoi(words.at(1)));
  } else if (verb == "up") {
    ObjectKey key = key_of(words.at(1));
    wait_until([&] { return is_rolled_out(key); }, words.size() > 2 ? std::stoi(words[2]) : 0);
  } else if (verb == "until") {
    wait_until([&] { return holds(words); }, 0);
  } else if (verb == "empty") {
    wait_until([&] { return pods_on(words.at(1)).empty(); }, 0);
  } else if (verb == "whenever") {
    rules_.push_back({words, body});
  } else if (verb == "facts") {
    for (const auto& fact : body.as_object())
      stage_.facts.all[filled(std::string(fact.key()))] = filled(plain(fact.value()));
  } else if (verb == "node") {
    stage_.facts.all["node"] = node_with(words.at(2), words[1] == "with");
  } else if (verb == "certificate") {
    issue_certificate(std::stoi(words.at(1)));
  } else if (verb == "repeat") {
    for (int i = std::stoi(words.at(1)); i > 0; --i) run(body);
  } else if (verb == "harmless") {
    harmless_.insert(harmless_.end(), body.as_array().begin(), body.as_array().end());
  } else if (verb == "aside") {
    if (is_harmless(body)) make_harmless_change(body);
    wait(std::stoi(words.at(1)));
  } else if (verb == "meanwhile") {
    make_harmless_changes(std::stoi(words.at(1)));
  } else {
    return false;
  }
  return true;
}

void Script::write(const Words& words, const json::value& body) {
  ObjectKey key = key_of(words.at(2));
  std::string text = filled(json::serialize(body));
  ++writes_;
  if (options_.verbose)
    fmt::print("  {} {} {} {} {:.200}\n", filled("${now}"), words[0], words[1], words[2], text);
  if (words[1] == "evict") {
    drains_[key.name] = words[0];
    return evict();
  }
  const json::object& author = object_in(object_in(common_, "authors"), words[0]);
  kit::WriteOptions options{.field_manager =
                                author.empty() ? "kubectl" : string_in(author, "manager")};
  std::string user = author.empty() ? words[0] : string_in(author, "user");
  wire::RequestT request = request_of(words[1], key, json::parse(text), options);
  if (options_.amend) options_.amend(user, &request);
  auto answer = stage_.as(user).call(std::move(request));
  // The fault may have deleted the object.
  if (!answer && !(in_harmless_change_ && answer.error().code == Code::kNotFound))
    throw StepFailed(answer.error().message);
}

void Script::wait(int seconds) {
  for (int i = 0; i < seconds; ++i) {
    stage_.tick();
    if (stage_.now_seconds() % 5 == 0) evict();
    for (Rule& rule : rules_) {
      bool held = std::exchange(rule.held, holds(rule.condition));
      if (rule.held && !held) run(rule.steps);
    }
  }
}

void Script::wait_until(const std::function<bool()>& holds, int steady_seconds) {
  for (int waited = 0, steady = 0; steady <= steady_seconds; ++waited) {
    if (waited == kPatienceSeconds) throw StepFailed("it doesn't happen");
    wait(1);
    steady = holds() ? steady + 1 : 0;
  }
}

// The words are VERB OBJECT POINTER PATTERN. What doesn't exist reads as "null".
bool Script::holds(const Words& condition) {
  json::value object = stage_.find(key_of(condition.at(1)));
  json::error_code ignored;
  const json::value* value = object.find_pointer(condition.at(2), ignored);
  return RE2::FullMatch(value ? plain(*value) : "null", condition.at(3));
}

bool Script::is_rolled_out(const ObjectKey& workload) {
  json::value object = stage_.find(workload);
  const json::object& status = object_in(object, "status");
  int64_t wanted = number_in(object_in(object, "spec"), "replicas");
  return wanted > 0 &&
         value_in(status, "observedGeneration") == object.at_pointer("/metadata/generation") &&
         std::ranges::all_of(std::array{"replicas", "readyReplicas", "updatedReplicas"},
                             [&](const char* count) { return number_in(status, count) == wanted; });
}

std::vector<Object> Script::pods_on(const std::string& node) {
  std::vector<Object> pods = stage_.all(stage_.kind("pod"));
  std::erase_if(pods, [&](const Object& pod) { return pod.field("spec.nodeName") != node; });
  return pods;
}

std::string Script::node_with(const std::string& app, bool wanted) {
  auto of_app = [&](const Object& pod) { return pod.label("app") == app && !pod.terminating(); };
  for (const Object& node : stage_.all(stage_.kind("node"))) {
    std::string name(node.name());
    if (std::ranges::any_of(pods_on(name), of_app) == wanted) return name;
  }
  throw StepFailed("there is no such node");
}

void Script::evict() {
  for (const auto& [node, user] : drains_) {
    for (const Object& pod : pods_on(node)) {
      json::object eviction{{"metadata", json::object{{"name", pod.name()}}}};
      // Like `kubectl drain`, it tries again after a refusal.
      (void)stage_.as(user).call(
          must(kit::create_request(pod.kind(), pod.ns(), eviction, {.subresource = "eviction"})));
    }
  }
}

void Script::issue_certificate(int seconds) {
  constexpr int kDays = 365;
  int64_t start = stage_.now_seconds() + seconds - int64_t{kDays} * 86400;
  pki::KeyPair pair = must(pki::issue(
      must(pki::make_authority("shop", start)),
      {.common_name = "shop.example", .server = true, .now_unix_seconds = start, .days = kDays}));
  stage_.facts.all["certificate"] = codec::base64(as_bytes(pair.certificate_pem));
  stage_.facts.all["key"] = codec::base64(as_bytes(pair.key_pem));
}

bool Script::is_harmless(const json::value& steps) const {
  return options_.without.empty() || !contains_match(plain(steps), options_.without);
}

void Script::make_harmless_change(const json::value& steps) {
  in_harmless_change_ = true;
  run(steps);
  in_harmless_change_ = false;
}

void Script::make_harmless_changes(int count) {
  if (options_.seed == 0) return;
  while (count > 0 && !harmless_.empty()) {
    auto* chosen = harmless_.begin() + random_() % harmless_.size();
    json::value change = *chosen;
    harmless_.erase(chosen);
    if (!is_harmless(change)) continue;
    wait(static_cast<int>(random_() % 6));
    make_harmless_change(change);
    --count;
  }
}

}  // namespace kubus::incidents
