// The gateway's command line.
#pragma once

#include "bus/host/program.h"
#include "schemas/lib/base/result.h"
#include "services/gateway/auth/id_tokens.h"
#include "services/gateway/auth/issuer.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

void declare_options(Options* options);

struct GatewayOptions {
  HttpOptions http;
  std::string token_key;  // PEM; without it, bearer tokens are refused
  std::string front_proxy_certificate, front_proxy_key;  // files
  int64_t exported_ns = 0;                               // 0: a living cluster
  IssuerNames issuer;
  std::string providers_file, provider_keys_file;
};

// kBadRequest names the option that is malformed.
Result<GatewayOptions> read_options(const OptionValues& given);
// Reads the files of single sign-on. The API must also start with a damaged one, so a failure is in
// the result. `log` must outlive it.
IdTokenOptions read_id_token_options(const GatewayOptions& options, bus::Log& log);

}  // namespace kubus::gateway
