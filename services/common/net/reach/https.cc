#include "services/common/net/reach/https.h"

#include <fmt/format.h>

#include <cctype>
#include <charconv>
#include <filesystem>

#include "schemas/lib/base/ip.h"
#include "services/common/net/reach/client.h"
#include "services/common/net/url/url.h"

namespace kubus::reach {
namespace {

// Kubernetes cleans paths, and controller-runtime's tests rely on it: theirs begin with "//".
std::string clean_path(std::string_view path) {
  std::string out = std::filesystem::path(fmt::format("/./{}", path)).lexically_normal().string();
  if (out.size() > 1 && out.ends_with('/')) out.pop_back();
  return out;
}

}  // namespace

Result<Location> locate_url(const std::string& url) {
  auto parsed = targets::parse_url(url);
  if (!parsed) return parsed.error();
  if (!parsed->tls) return Error(Code::kBadRequest, fmt::format("\"{}\" must use https", url));
  Location out{{.host = parsed->host}, clean_path(parsed->target)};
  std::from_chars(parsed->port.data(), parsed->port.data() + parsed->port.size(), out.to.port);
  return out;
}

std::string percent_encoded(std::string_view text, std::string_view plain) {
  std::string out;
  for (char c : text) {
    auto byte = static_cast<unsigned char>(c);
    bool kept = std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_' || c == '~' ||
                plain.find(c) != std::string_view::npos;
    out += kept ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

std::string encoded_path(std::string_view path) {
  return percent_encoded(path, "/$&+,:;=@*");
}

Location locate_service(std::string ns, std::string name, int port, std::string_view path) {
  std::string target = encoded_path(clean_path(path));
  return {{.ns = std::move(ns), .service = std::move(name), .port = port}, std::move(target)};
}

std::string server_name(const Destination& to) {
  return to.service.empty() ? to.host : fmt::format("{}.{}.svc", to.service, to.ns);
}

std::string authority_of(const Destination& to) {
  return ip::with_port(server_name(to), to.port);
}

}  // namespace kubus::reach
