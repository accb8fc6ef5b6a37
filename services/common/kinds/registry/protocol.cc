#include "services/common/kinds/registry/protocol.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::images {
namespace {

constexpr const char* kProtocolField = "protocol";

const char* usual_code(Code code) {
  if (code == Code::kUnauthorized) return "UNAUTHORIZED";
  if (code == Code::kNotFound) return "NAME_UNKNOWN";
  if (code == Code::kMethodNotAllowed) return "UNSUPPORTED";
  if (code == Code::kTooManyRequests) return "TOOMANYREQUESTS";
  return http_status(code) < 500 ? "DENIED" : "UNAVAILABLE";
}

}  // namespace

Status check_digest(std::string_view text) {
  if (pushed::is_digest(text)) return {};
  return refusal(Code::kBadRequest, "DIGEST_INVALID",
                 "a digest must be sha256: and 64 hexadecimal digits");
}

Result<Route> read_route(const http::HttpRequest& request) {
  using enum Route::Part;
  const std::vector<std::string>& parts = request.segments;
  Error unknown = refusal(Code::kNotFound, "UNSUPPORTED", "this registry has no such path");
  if (parts.size() < 4) return unknown;
  size_t name_end = parts.size() - 2;
  const std::string &what = parts[name_end], &last = parts.back();
  Route out;
  if (what == "blobs" && last == "uploads") {
    out.part = kUpload;
  } else if (what == "uploads" && parts[--name_end] == "blobs") {
    out.part = kUpload;
    out.upload = last;
  } else if (what == "manifests" && last.find(':') == std::string::npos) {
    if (!pushed::is_tag(last)) {
      return refusal(request.method == "PUT" ? Code::kBadRequest : Code::kNotFound,
                     "MANIFEST_INVALID", "a tag must be up to 128 letters, digits and . _ -");
    }
    out.part = kManifest;
    out.image.tag = last;
  } else if (what == "manifests" || what == "blobs") {
    if (Status s = check_digest(last); !s) return s.error();
    out.part = what == "blobs" ? kBlob : kManifest;
    out.image.digest = last;
  } else if (what != "tags" || last != "list") {
    return unknown;
  }
  out.image.ns = parts[1];
  for (size_t i = 2; i < name_end; ++i) out.image.repository += (i > 2 ? "/" : "") + parts[i];
  if (pushed::is_repository(out.image.repository) && pushed::is_repository(out.image.ns) &&
      out.image.ns.find_first_of("./_") == std::string::npos)
    return out;
  return refusal(Code::kBadRequest, "NAME_INVALID",
                 "an image must be named HOST:PORT/NAMESPACE/NAME, where NAME has up to 170 lower "
                 "case letters, digits and . _ - /");
}

Error refusal(Code code, std::string protocol_code, std::string message) {
  return {code, std::move(message), {{std::move(protocol_code), "", kProtocolField}}};
}

Error over_limit(std::string_view annotation, int64_t bytes) {
  constexpr double kMebibyte = 1 << 20;
  bool one = annotation == kImageLimit;
  return {Code::kTooLarge,
          fmt::format("{} {:g} MiB; {}an administrator can raise the namespace's annotation {}",
                      one ? "the image exceeds" : "the namespace's images and uploads exceed",
                      static_cast<double>(bytes) / kMebibyte, one ? "" : "remove images, or ",
                      annotation)};
}

std::string protocol_code_of(const Error& error) {
  bool known = !error.causes.empty() && error.causes[0].field == kProtocolField;
  return known ? error.causes[0].reason : "";
}

void refuse(http::Exchange& exchange, const Error& error, http::Headers headers) {
  std::string code = protocol_code_of(error);
  boost::json::object body;
  make_array(body, "errors")
      .push_back(boost::json::object{{"code", code.empty() ? usual_code(error.code) : code},
                                     {"message", error.message},
                                     {"detail", status_reason(error.code)}});
  exchange.respond(code == kRangeInvalid ? 416 : http_status(error.code), "application/json",
                   boost::json::serialize(body), std::move(headers));
}

Error refusal_in(const http::ClientAnswer& answer) {
  boost::system::error_code ignored;
  boost::json::value body = boost::json::parse(answer.body, ignored);
  const boost::json::array& errors = array_in(body, "errors");
  if (errors.empty() || text_in(errors[0], "detail").empty())
    return {Code::kUnavailable, "it answers with status " + std::to_string(answer.status)};
  return refusal(code_of_reason(text_in(errors[0], "detail")), string_in(errors[0], "code"),
                 string_in(errors[0], "message"));
}

http::ClientRequest server_request(const std::string& address, http::RequestMessage message) {
  size_t colon = address.rfind(':');
  message.headers.emplace_back("Host", address);
  return {true, address.substr(0, colon), address.substr(colon + 1), std::move(message)};
}

}  // namespace kubus::images
