// Serves the OpenAPI documents that contain custom kinds. They can be many megabytes, so each is
// written by a worker when a client requests it, and kept only for a moment. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/gateway/api/openapi.h"
#include "services/gateway/custom/definitions.h"

namespace kubus::gateway {

class CustomOpenApi {
 public:
  CustomOpenApi(bus::Ports ports, Definitions& definitions, OpenApi& builtin)
      : ports_(ports), definitions_(definitions), builtin_(builtin) {}

  // Returns false if the path is not that of such a document.
  // `foreign`: the v2 documents of aggregated servers.
  bool answer(const std::shared_ptr<Exchange>& exchange, std::vector<std::string> foreign = {});

 private:
  struct Document;

  void read_next(const std::shared_ptr<Document>& document);
  void write(const std::shared_ptr<Document>& document);

  bus::Ports ports_;
  Definitions& definitions_;
  OpenApi& builtin_;
  std::map<std::string, std::shared_ptr<Document>> documents_;  // by path and form
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
