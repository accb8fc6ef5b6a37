// The paths and errors of the OCI distribution protocol, for the gateway and the image servers.
#pragma once

#include <string>

#include "services/common/kinds/images/pushed.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

inline constexpr size_t kMaxManifestBytes = 4 << 20;
// Annotations of a Namespace, as quantities: the limits of one image, and of all together.
inline constexpr const char *kImageLimit = "kubus.io/max-image-size",
                            *kNamespaceLimit = "kubus.io/max-images-total";
// The code of a chunk that doesn't start where its upload ends.
inline constexpr const char* kRangeInvalid = "RANGE_INVALID";

struct Route {
  enum class Part : uint8_t { kManifest, kBlob, kUpload, kTags } part = Part::kTags;
  pushed::Reference image;
  std::string upload;  // "": a new one

  // Returns "/v2/NAMESPACE/NAME".
  std::string prefix() const { return "/v2/" + image.ns + "/" + image.repository; }
};
// Reads a path below /v2/NAMESPACE/NAME. All names in the result are valid, except `upload`.
Result<Route> read_route(const http::HttpRequest& request);
Status check_digest(std::string_view text);

// Returns an error with one of the protocol's codes, such as "BLOB_UNKNOWN".
Error refusal(Code code, std::string protocol_code, std::string message);
// Returns the refusal by kImageLimit or kNamespaceLimit.
Error over_limit(std::string_view annotation, int64_t bytes);
// Returns "" for an error that refusal() didn't create.
std::string protocol_code_of(const Error& error);
// Answers with the protocol's body for errors.
void refuse(http::Exchange& exchange, const Error& error, http::Headers headers = {});
// Returns the error that refuse() has sent. That of another answer has no protocol code.
Error refusal_in(const http::ClientAnswer& answer);

// Returns the path at which an image server has a blob.
inline std::string blob_target(const std::string& folder, const std::string& digest) {
  return "/pushed/" + folder + "/blobs/" + digest;
}
// Returns a request to the image server at "10.0.0.1:10270".
http::ClientRequest server_request(const std::string& address, http::RequestMessage message);

}  // namespace kubus::images
