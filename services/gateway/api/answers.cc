#include "services/gateway/api/answers.h"

#include <openssl/evp.h>

#include <boost/json.hpp>

#include "schemas/bus/admission_causes.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/yaml.h"
#include "services/gateway/api/format.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

std::string entity_tag(const std::string& body) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(body.data(), body.size(), digest, &size, EVP_sha256(), nullptr);
  return '"' + to_hex({digest, size}, HexCase::kUpper) + '"';
}

// A webhook's refusal has the webhook's own code, reason and details.
json::object status_of_webhook(const Error& error) {
  json::object status{{"kind", "Status"},           {"apiVersion", "v1"},
                      {"metadata", json::object()}, {"status", "Failure"},
                      {"message", error.message},   {"code", http_status(error.code)}};
  auto own = codec::parse_json(error.causes[0].message, nullptr);
  if (!own || !own->is_object()) return status;
  for (auto& member : own->get_object()) status[member.key()] = std::move(member.value());
  return status;
}

}  // namespace

json::object status_of(const Error& error, const ResourcePath& path) {
  if (!error.causes.empty() && error.causes[0].reason == wire::kAdmissionStatus)
    return status_of_webhook(error);
  json::object details;
  if (path.kind) {
    if (!path.name.empty()) details["name"] = path.name;
    if (!path.kind->group.empty()) details["group"] = path.kind->group;
    details["kind"] = error.code == Code::kInvalid ? path.kind->kind : path.kind->resource;
  }
  json::array causes;
  for (const Cause& c : error.causes) {
    json::object cause{{"reason", c.reason}, {"message", c.message}};
    if (!c.field.empty()) cause["field"] = c.field;
    causes.push_back(std::move(cause));
  }
  if (!causes.empty()) details["causes"] = std::move(causes);
  if (error.retry_after_seconds) details["retryAfterSeconds"] = *error.retry_after_seconds;
  json::object status{{"kind", "Status"},           {"apiVersion", "v1"},
                      {"metadata", json::object()}, {"status", "Failure"},
                      {"message", error.message},   {"reason", status_reason(error.code)}};
  if (!details.empty()) status["details"] = std::move(details);
  status["code"] = http_status(error.code);
  return status;
}

void answer_error(Exchange& exchange, const Error& error, const ResourcePath& path,
                  const std::string& continue_token, Headers headers) {
  if (error.retry_after_seconds)
    headers.emplace_back("Retry-After", std::to_string(*error.retry_after_seconds));
  json::object status = status_of(error, path);
  if (!continue_token.empty()) status["metadata"] = {{"continue", continue_token}};
  answer_json(exchange, static_cast<int>(number_in(status, "code")), json::serialize(status),
              std::move(headers));
}

void answer_json(Exchange& exchange, int status, std::string body, Headers headers) {
  repair_utf8(body);  // errors quote the request
  if (prefers_yaml(exchange.request())) {
    // json::parse() throws for objects that are nested more deeply than 32 levels.
    if (auto value = codec::parse_json(body, nullptr)) {
      return exchange.respond(status, "application/yaml", codec::to_yaml(*value),
                              std::move(headers));
    }
  }
  exchange.respond(status, "application/json", std::move(body), std::move(headers));
}

void answer_text(Exchange& exchange, int status, std::string text) {
  exchange.respond(status, "text/plain; charset=utf-8", std::move(text), {});
}

void answer_cacheable(Exchange& exchange, std::string_view content_type, const std::string& body,
                      std::string tag) {
  if (tag.empty()) tag = entity_tag(body);
  Headers headers{{"ETag", tag}, {"Vary", "Accept"}, {"Cache-Control", "public"}};
  if (exchange.request().header("if-none-match") == tag)
    return exchange.respond(304, "", "", std::move(headers));
  exchange.respond(200, content_type, body, std::move(headers));
}

}  // namespace kubus::gateway
