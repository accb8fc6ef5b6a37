// Translates snippets of nginx's configuration. docs/reference/ingress-annotations.md lists the
// directives. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/nginx/script.h"

namespace kubus::nginx {

// The block in which ingress-nginx would put the snippet.
enum class Scope : uint8_t { kServer, kLocation, kAuth };

struct Snippet {
  Script script;                     // for kAuth, it only sets headers of the request
  std::vector<std::string> skipped;  // why a harmless directive has no effect
  // Ignoring it would neither admit more requests, nor let a client choose its user's name.
  bool is_harmless = false;
};

// The error names the line and the directive that may protect something and isn't understood.
Result<Snippet> translate_snippet(std::string_view text, Scope scope);

}  // namespace kubus::nginx
