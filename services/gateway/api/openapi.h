// OpenAPI, derived from the schemas: v3 with a document per group and version, and v2.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/gateway/api/discovery.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

enum class OpenApiForm : uint8_t { kV3, kV2, kV2Protobuf };
std::string_view content_type_of(OpenApiForm form);

struct OpenApiRequest {
  OpenApiForm form = OpenApiForm::kV3;
  std::string prefix;  // "apis/apps/v1"; "" for v2, which has all kinds
};
// Returns nullopt for other paths, such as the index of v3.
std::optional<OpenApiRequest> openapi_request(const HttpRequest& request);

// Returns the served kinds of a document.
std::vector<const schema::KindInfo*> kinds_below(std::string_view prefix,
                                                 const schema::Registry& kinds);

// Writes a document. `definitions`: by the number of each custom kind; a kind with an empty one is
// left out. `foreign`: v2 documents of aggregated servers. For any thread.
std::string write_openapi(OpenApiForm form, const std::vector<const schema::KindInfo*>& kinds,
                          const std::map<uint16_t, Object>& definitions,
                          const std::vector<std::string>& foreign = {});

// Serves the index, and documents with the built-in kinds. CustomOpenApi serves the others.
class OpenApi {
 public:
  explicit OpenApi(const schema::Registry& kinds) : kinds_(kinds) {}

  // Answers requests for OpenAPI documents; returns false for other paths.
  bool answer(Exchange& exchange, std::span<const ForeignVersion> foreign = {});
  // Returns a text that changes whenever the document with these kinds does.
  std::string digest(const std::string& prefix, const std::vector<const schema::KindInfo*>& kinds);

 private:
  struct Document {
    std::vector<const schema::KindInfo*> kinds;
    std::string text;
    size_t hash = 0;
  };

  // Returns the document of the built-in ones among the kinds.
  const Document& builtin(const OpenApiRequest& wanted, std::vector<const schema::KindInfo*> kinds);
  std::string index(std::span<const ForeignVersion> foreign);

  const schema::Registry& kinds_;
  std::map<std::pair<OpenApiForm, std::string>, Document> documents_;
};

}  // namespace kubus::gateway
