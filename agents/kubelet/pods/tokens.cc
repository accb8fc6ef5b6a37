#include "agents/kubelet/pods/tokens.h"

#include <algorithm>
#include <boost/json/object.hpp>

#include "agents/kubelet/pods/units.h"
#include "schemas/authentication/v1/authentication_generated.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr int64_t kUsualSeconds = 3600;
constexpr int64_t kTryAgain = 10 * kSecond;
// Verifiers accept a token that starts up to a minute in the future.
constexpr int64_t kMaxClockError = 30 * kSecond;
constexpr int64_t kRenewWhileClocksDiffer = 60 * kSecond;

const schema::KindInfo& request_kind() {
  return schema::builtin_kind("authentication.k8s.io", "TokenRequest");
}

wire::RequestT request_for(const Object& pod, const TokenKey& key) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  json::object wanted{
      {"expirationSeconds", key.seconds},
      {"boundObjectRef",
       {{"kind", "Pod"}, {"apiVersion", "v1"}, {"name", pod.name()}, {"uid", pod.uid()}}}};
  if (!key.audience.empty()) wanted["audiences"] = json::array{key.audience};
  auto body = codec::from_value(request_kind(), json::object{{"spec", std::move(wanted)}}, nullptr);
  KUBUS_CHECK(body);
  auto op = std::make_unique<wire::OperationT>();
  op->verb = wire::Verb::Create;
  op->resource = "serviceaccounts";
  op->namespace_ = pod.ns();
  op->name = spec->service_account_name() ? spec->service_account_name()->str() : "default";
  op->subresource = "token";
  op->object = *std::move(body);
  wire::RequestT out;
  out.operations.push_back(std::move(op));
  return out;
}

}  // namespace

std::set<TokenKey> token_keys(const Object& pod) {
  std::set<TokenKey> out;
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec || !spec->volumes()) return out;
  for (const auto* v : *spec->volumes()) {
    if (!v->projected() || !v->projected()->sources()) continue;
    for (const auto* s : *v->projected()->sources()) {
      const auto* t = s->service_account_token();
      if (!t) continue;
      out.insert({t->audience() ? t->audience()->str() : "",
                  t->expiration_seconds().value_or(kUsualSeconds)});
    }
  }
  return out;
}

void TokenCache::fetch(const Object& pod, std::function<void()> done) {
  fetch(pod, token_keys(pod), done);
}

void TokenCache::fetch(const Object& pod, const std::set<TokenKey>& keys,
                       const std::function<void()>& done) {
  std::set<TokenKey> missing;
  std::string uid(pod.uid());
  int64_t now = ports_.clock.wall_ns();
  for (const TokenKey& key : keys) {
    auto known = tokens_[uid].find(key);
    if (known == tokens_[uid].end() || known->second.text.empty() || due_of(known->second) <= now)
      missing.insert(key);
  }
  if (missing.empty() || !ports_.bus.connected()) return done();
  auto left = std::make_shared<size_t>(missing.size());
  for (const TokenKey& key : missing) {
    ask(pod, key, [left, done] {
      if (--*left == 0) done();
    });
  }
}

void TokenCache::ask(const Object& pod, const TokenKey& key, std::function<void()> done) {
  client_.call(request_for(pod, key), lifetime_.bind([this, uid = std::string(pod.uid()), key,
                                                      done](Result<kit::Answer> answer) {
    on_token(uid, key, answer);
    done();
  }));
}

void TokenCache::on_token(const std::string& uid, const TokenKey& key,
                          const Result<kit::Answer>& answer) {
  Token& token = tokens_[uid][key];
  int64_t now = ports_.clock.wall_ns();
  token.asked = now;
  token.due = now + kTryAgain;
  Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
  const auto* bytes = status ? answer->outcome().object() : nullptr;
  bool whole = bytes && codec::verify(request_kind(), {bytes->data(), bytes->size()});
  const auto* body =
      whole ? flatbuffers::GetRoot<authentication::v1::TokenRequest>(bytes->data()) : nullptr;
  Code code = status ? Code::kInvalid : status.error().code;
  if (code != Code::kTimeout && code != Code::kUnavailable && code != Code::kTooManyRequests)
    token.outdated = false;
  if (!body || !body->status() || !body->status()->token()) {
    token.error = status ? "the response has no token" : status.error().message;
    return;
  }
  token.error.clear();
  token.text = body->status()->token()->str();
  // The store grants the requested time. Its timestamp is of no use here if the clocks differ.
  token.ends = now + key.seconds * kSecond;
  token.due = now + (token.ends - now) / 5 * 4;
  // If the store's clock is the wrong one, the token is invalid as soon as that is corrected.
  auto granted = body->status()->expiration_timestamp();
  if (granted && std::abs(*granted - token.ends / kSecond) > kMaxClockError / kSecond)
    token.due = now + kRenewWhileClocksDiffer;
}

// A token from a clock that has been set back since isn't valid yet.
int64_t TokenCache::due_of(const Token& token) const {
  int64_t now = ports_.clock.wall_ns();
  return now < token.asked - kMaxClockError ? now - kMaxClockError : token.due;
}

TokenLookup TokenCache::lookup(const std::string& pod_uid) const {
  return [this, pod_uid](const TokenKey& key) -> Result<std::string> {
    auto pod = tokens_.find(pod_uid);
    if (pod != tokens_.end()) {
      auto token = pod->second.find(key);
      bool known = token != pod->second.end();
      if (known && !token->second.text.empty() && token->second.ends > ports_.clock.wall_ns())
        return token->second.text;
      if (known && !token->second.error.empty())
        return Error(Code::kUnavailable, "no service account token: " + token->second.error);
    }
    return Error(Code::kUnavailable, "no service account token yet");
  };
}

int64_t TokenCache::due(const std::string& pod_uid) const {
  auto pod = tokens_.find(pod_uid);
  int64_t first = 0;
  if (pod == tokens_.end()) return first;
  for (const auto& [key, token] : pod->second)
    first = first == 0 ? due_of(token) : std::min(first, due_of(token));
  return first;
}

void TokenCache::outdate_all() {
  for (auto& [uid, of_pod] : tokens_) {
    for (auto& [key, token] : of_pod) {
      token.due = ports_.clock.wall_ns();
      token.outdated = true;
    }
  }
}

bool TokenCache::has_outdated(const std::string& pod_uid) const {
  auto pod = tokens_.find(pod_uid);
  return pod != tokens_.end() &&
         std::ranges::any_of(pod->second, [](const auto& entry) { return entry.second.outdated; });
}

void TokenCache::forget(const std::string& pod_uid) {
  tokens_.erase(pod_uid);
}

}  // namespace kubus::kubelet
