#include "services/store/admission/webhooks/webhook_answer.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "schemas/bus/admission_causes.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/patch/patch.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

// Clients limit the headers of an HTTP response, and the bus limits its messages.
constexpr size_t kMaxWebhookWarnings = 32, kMaxWarningBytes = 1024, kMaxDenialBytes = 64 << 10;

Error malformed_answer(std::string_view why) {
  return {Code::kInternal, fmt::format("received invalid webhook response: {}", why)};
}

Code code_of_denial(int64_t status, std::string_view reason) {
  Code named = code_of_reason(reason);
  if (http_status(named) == status) return named;
  for (Code code : {Code::kBadRequest, Code::kForbidden, Code::kNotFound, Code::kConflict,
                    Code::kInvalid, Code::kTooManyRequests}) {
    if (http_status(code) == status) return code;
  }
  return status < 500 ? Code::kForbidden : Code::kInternal;
}

Error denial_of(std::string_view webhook, const json::object& status) {
  int64_t code = number_in(status, "code");
  if (code < 400 || code > 599) code = 400;
  std::string_view reason = text_in(status, "reason"), why = text_in(status, "message");
  if (why.empty()) why = reason;
  Error out(code_of_denial(code, reason),
            fmt::format("admission {}{}{} the request{}{}", phrase::kWebhook, in_quotes(webhook),
                        phrase::kDenied, why.empty() ? " without explanation" : ": ",
                        clipped_to_bytes(why, kMaxDenialBytes)));
  json::object kept{{"code", code}};
  if (!reason.empty()) kept["reason"] = clipped_to_bytes(reason, kMaxWarningBytes);
  const json::object& details = object_in(status, "details");
  if (!details.empty() && json::serialize(details).size() <= kMaxDenialBytes)
    kept["details"] = details;
  out.causes.push_back({std::string(wire::kAdmissionStatus), json::serialize(kept), ""});
  return out;
}

// Version v1beta1 has none of these rules.
Status check_v1_answer(const AskedWebhook& asked, const json::value& review) {
  const json::object& response = object_in(review, "response");
  if (text_in(response, "uid") != asked.uid) {
    return malformed_answer(fmt::format("expected response.uid={}, got {}", in_quotes(asked.uid),
                                        in_quotes(clipped_to_bytes(text_in(response, "uid"), 64))));
  }
  if (text_in(review, "apiVersion") != "admission.k8s.io/v1" ||
      text_in(review, "kind") != "AdmissionReview")
    return malformed_answer("expected apiVersion admission.k8s.io/v1 and kind AdmissionReview");
  bool patch = !text_in(response, "patch").empty();
  bool type = !value_in(response, "patchType").is_null();
  if (asked.phase == Phase::kValidate && (patch || type))
    return malformed_answer("a validating webhook may not return response.patch or patchType");
  if (patch != type)
    return malformed_answer("response.patch and response.patchType must be set together");
  if (patch && text_in(response, "patchType") != "JSONPatch")
    return malformed_answer("response.patchType must be JSONPatch");
  return {};
}

Status take_patch(const AskedWebhook& asked, std::string_view encoded, Decision* out) {
  auto text = codec::from_base64(encoded);
  if (!text) return malformed_answer("response.patch is not base64");
  auto operations = codec::parse_json(as_text(*text), nullptr);
  if (!operations || !(operations->is_array() || operations->is_null()))
    return malformed_answer("response.patch is not a JSON list of operations");
  if (operations->is_null() || operations->get_array().empty()) return {};
  out->object = asked.object;
  Status applied = asked.object.is_null()
                       ? Error(Code::kInternal, "this operation has no object to modify")
                       : patch::json_patch(out->object, *operations);
  if (applied) return {};
  out->object = nullptr;
  out->denial = Error(Code::kInternal,
                      fmt::format("Internal error occurred: the patch of admission webhook {} "
                                  "doesn't apply: {}",
                                  in_quotes(asked.name), applied.error().message));
  return {};
}

}  // namespace

Result<Decision> read_webhook_answer(const AskedWebhook& asked, std::string_view body) {
  auto review = codec::parse_json(body, nullptr);
  if (!review) return malformed_answer(review.error().message);
  if (!value_in(*review, "response").is_object())
    return malformed_answer("webhook response was absent");
  if (asked.version == "v1") {
    if (Status s = check_v1_answer(asked, *review); !s) return s.error();
  }
  const json::object& response = object_in(*review, "response");
  Decision out;
  for (const json::value& warning : array_in(response, "warnings")) {
    if (warning.is_string() && out.warnings.size() < kMaxWebhookWarnings)
      out.warnings.push_back(clipped_to_bytes(warning.get_string(), kMaxWarningBytes));
  }
  std::string_view patch = text_in(response, "patch");
  if (!flag_in(response, "allowed")) {
    out.denial = denial_of(asked.name, object_in(response, "status"));
    out.audit_text = fmt::format("admission webhook {} denied it", in_quotes(asked.name));
  } else if (asked.phase == Phase::kMutate && !patch.empty()) {
    if (Status s = take_patch(asked, patch, &out); !s) return s.error();
  }
  return out;
}

}  // namespace kubus::store
