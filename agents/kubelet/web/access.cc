#include "agents/kubelet/web/access.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "schemas/bus/verbs.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr size_t kMaxChecks = 64;

std::vector<std::string> subresources_for(const http::HttpRequest& request) {
  std::string first = request.segments.empty() ? "" : request.segments[0];
  if (first == "metrics" || first == "stats") return {first};
  if (first == "pods" || first == "healthz") return {first, "proxy"};
  return {"proxy"};
}

// "" if the request has none. Tokens are ASCII.
std::string bearer_token(const http::HttpRequest& request) {
  constexpr std::string_view kScheme = "bearer ";
  std::string value = request.header("authorization");
  bool valid = to_lower(value.substr(0, kScheme.size())) == kScheme &&
               std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; });
  return valid ? value.substr(kScheme.size()) : "";
}

}  // namespace

void WebAccess::check(const http::HttpRequest& request, Done done) {
  std::string token = bearer_token(request);
  if (request.peer.user.empty() && token.empty()) {
    return done(Error(Code::kUnauthorized,
                      "Unauthorized: a client certificate of the cluster or a service account's "
                      "token is needed"));
  }
  auto verb = wire::proxy_verb(request.method);
  if (!verb) return done(Error(Code::kMethodNotAllowed, "only GET is allowed"));
  if (checks_.size() >= kMaxChecks)
    return done(Error(Code::kTooManyRequests, "too many requests wait for authorization"));
  checks_.push_back({request.peer, std::move(token), std::string(wire::info(*verb).listed_as),
                     subresources_for(request), std::move(done)});
  if (checks_.size() == 1) authenticate();
}

void WebAccess::authenticate() {
  Check& check = checks_.front();
  if (!check.peer.user.empty()) {
    check.peer.groups.emplace_back("system:authenticated");
    return authorize(0);
  }
  json::object spec;
  spec["token"] = check.token;
  review("authentication.k8s.io", "tokenreviews", std::move(spec), [this](const auto& status) {
    if (!flag_in(status, "authenticated"))
      return finish(Error(Code::kUnauthorized, "Unauthorized: the bearer token is invalid"));
    const json::value& user = status.at("user");
    http::Peer& peer = checks_.front().peer;
    peer.user = user.at("username").as_string();
    peer.uid = text_in(user, "uid");
    for (const json::value& group : user.at("groups").as_array())
      peer.groups.emplace_back(group.as_string());
    authorize(0);
  });
}

void WebAccess::authorize(size_t subresource) {
  const Check& check = checks_.front();
  if (subresource == check.subresources.size()) {
    return finish(
        Error(Code::kForbidden,
              fmt::format("Forbidden (user={}, verb={}, resource=nodes, subresource(s)=[{}])",
                          check.peer.user, check.verb, fmt::join(check.subresources, " "))));
  }
  json::object access{{"verb", check.verb},
                      {"resource", "nodes"},
                      {"subresource", check.subresources[subresource]},
                      {"name", node_}};
  json::object spec{{"user", check.peer.user},
                    {"groups", json::array(check.peer.groups.begin(), check.peer.groups.end())},
                    {"resourceAttributes", std::move(access)}};
  // By these the store recognizes a revoked certificate.
  spec["uid"] = check.peer.uid;
  for (const auto& [key, values] : check.peer.extra)
    make_object(spec, "extra")[key] = json::array(values.begin(), values.end());
  review("authorization.k8s.io", "subjectaccessreviews", std::move(spec),
         [this, subresource](const json::object& status) {
           if (flag_in(status, "denied"))
             return finish(Error(Code::kUnauthorized, string_in(status, "reason")));
           flag_in(status, "allowed") ? finish({}) : authorize(subresource + 1);
         });
}

void WebAccess::review(const char* group, const char* resource, json::object spec, OnStatus done) {
  json::object body;
  body["spec"] = std::move(spec);
  auto answered = lifetime_.bind([this, done = std::move(done)](const Result<Object>& answer) {
    if (answer && *answer) {
      json::value status = codec::part_to_value(answer->kind(), answer->bytes(), "status");
      return done(status.is_object() ? status.get_object() : json::object());
    }
    Error why(Code::kUnavailable, "the store can't authorize the request: " +
                                      (answer ? "it sent no review" : answer.error().message));
    // The clients of the other requests have waited as long.
    if (answer || answer.error().code != Code::kTimeout) return finish(why);
    for (const Check& check : std::exchange(checks_, {})) check.done(why);
  });
  client_.create(schema::builtin_kind(group, resource), "", body, {}, std::move(answered));
}

void WebAccess::finish(const Status& status) {
  Check check = std::move(checks_.front());
  checks_.pop_front();
  if (!checks_.empty()) authenticate();
  check.done(status ? Result<http::Peer>(std::move(check.peer)) : status.error());
}

}  // namespace kubus::kubelet
