// The gateway's command line.
#pragma once

#include "bus/host/program.h"
#include "schemas/lib/base/result.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

void declare_options(Options* options);

struct GatewayOptions {
  HttpOptions http;
  std::string token_key;  // PEM; without it, bearer tokens are refused
  std::string front_proxy_certificate, front_proxy_key;  // files
  int64_t exported_ns = 0;                               // 0: a living cluster
};

// kBadRequest names the option that is malformed.
Result<GatewayOptions> read_options(const OptionValues& given);

}  // namespace kubus::gateway
