#include "services/gateway/options.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <charconv>
#include <cstdio>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::gateway {
namespace {

Status set_listen(const std::string& listen, HttpOptions* http) {
  size_t colon = listen.rfind(':');
  const char* end = listen.data() + listen.size();
  uint16_t before = http->port;
  bool good = colon != std::string::npos &&
              std::from_chars(listen.data() + colon + 1, end, http->port).ptr == end;
  if (!good)
    return Error(Code::kBadRequest, "--listen must be ADDRESS:PORT, not \"" + listen + "\"");
  if (!http->addresses.empty() && http->port != before)
    return Error(Code::kBadRequest, "every --listen must name the same port");
  http->addresses.push_back(listen.substr(0, colon));
  return {};
}

}  // namespace

void declare_options(Options* options) {
  options->list("listen", "ADDRESS:PORT", "Address to listen on (default: 127.0.0.1:6443)");
  options->text("cert", "FILE", "Certificate of the server, PEM").require();
  options->text("key", "FILE", "Private key of the certificate, PEM").require();
  options->text("client-ca", "FILE", "CA of client certificates, PEM").require();
  options->text(
      "service-account-key", "FILE",
      "Public key that verifies service account tokens, PEM; without it they are rejected");
  options->text("service-account-issuer", "URL",
                "Issuer of these tokens; its documents are public");
  options->text("service-account-jwks-uri", "URL", "Address of the issuer's keys in its document");
  options->text("providers", "FILE", "Providers of OpenID Connect, as `kubus up` writes them");
  options->text("provider-keys", "FILE", "File in which their keys are kept across restarts");
  options->text("front-proxy-cert", "FILE", "Certificate that is shown to aggregated servers, PEM");
  options->text("front-proxy-key", "FILE", "Private key of that certificate, PEM");
  options->text("node-cert", "FILE", "Certificate that is shown to the nodes' image servers, PEM");
  options->text("node-key", "FILE", "Private key of that certificate, PEM");
  options->text("guest-streams", "ADDRESS", "Address at which it serves the streams of guests");
  options->text("guest-cert", "FILE", "Certificate that is shown to the kubelets of guests, PEM");
  options->text("guest-key", "FILE", "Private key of that certificate, PEM");
  options->number("exported-at", "NANOSECONDS", "Unix time of the export that a replay serves", 0);
}

Result<GatewayOptions> read_options(const OptionValues& given) {
  constexpr size_t kMaxConnections = 32768;
  constexpr uint32_t kMaxStreams = 1000;
  GatewayOptions out;
  out.exported_ns = given.number("exported-at");
  out.issuer = {given.text("service-account-issuer"), given.text("service-account-jwks-uri")};
  out.providers_file = given.text("providers");
  out.provider_keys_file = given.text("provider-keys");
  out.http.max_connections = kMaxConnections;
  out.http.max_streams = kMaxStreams;
  out.http.certificate_file = given.text("cert");
  out.http.key_file = given.text("key");
  out.http.client_ca_file = given.text("client-ca");
  if (given.has("front-proxy-cert") != given.has("front-proxy-key"))
    return Error(Code::kBadRequest, "--front-proxy-cert and --front-proxy-key need each other");
  if (given.has("front-proxy-cert")) {
    out.front_proxy_certificate = given.text("front-proxy-cert");
    out.front_proxy_key = given.text("front-proxy-key");
  }
  std::vector<std::string> listen = given.list("listen");
  if (listen.empty()) listen.push_back("127.0.0.1:6443");
  out.http.addresses.clear();
  for (const std::string& one : listen) {
    if (Status s = set_listen(one, &out.http); !s) return s.error();
  }
  if (!given.has("service-account-key")) return out;
  const std::string& key = given.text("service-account-key");
  out.token_key = read_or_empty(key);
  if (out.token_key.empty()) return Error(Code::kBadRequest, "cannot read " + key);
  return out;
}

IdTokenOptions read_id_token_options(const GatewayOptions& options, bus::Log& log) {
  IdTokenOptions out;
  if (options.providers_file.empty()) return out;
  boost::system::error_code ignored;
  boost::json::value all = boost::json::parse(read_or_empty(options.providers_file), ignored);
  auto providers = oidc::read_providers(value_in(all, "configuration"));
  if (!providers) {
    out.error = options.providers_file + ": " +
                (all.is_object() ? providers.error().message : "isn't a JSON object");
    return out;
  }
  out.providers = *std::move(providers);
  out.scopes = split(string_in(all, "scopes"), ',');
  out.secret_name = string_in(all, "secretName");
  std::erase_if(out.algorithms, [&named = array_in(all, "algorithms")](const std::string& name) {
    return std::find(named.begin(), named.end(), boost::json::value(name)) == named.end();
  });
  if (options.provider_keys_file.empty()) return out;
  out.saved = read_or_empty(options.provider_keys_file);
  out.save = [path = options.provider_keys_file, &log](const std::string& text) {
    if (Status s = write_file(path, text); !s) {
      log.error("the providers' keys won't survive a restart: " + s.error().message);
      std::remove(path.c_str());  // it may have a key that was withdrawn
    }
  };
  return out;
}

}  // namespace kubus::gateway
