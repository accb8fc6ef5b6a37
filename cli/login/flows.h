// The two ways in which a person gets tokens. Both print what to do, and block until it is done.
#pragma once

#include <cstdint>
#include <string>

#include "services/common/net/login/protocol.h"

namespace kubus::cli {

// Many providers accept only redirects to a registered port.
inline constexpr uint16_t kLoginPort = 18650;

struct BrowserFlow {
  std::string program;  // "": only prints the address
  uint16_t port = kLoginPort;
  bool may_change_port = true;  // if that one is in use
};
Result<login::Tokens> log_in_with_browser(const login::Provider& provider,
                                          const login::Endpoints& endpoints,
                                          const BrowserFlow& flow);

Result<login::Tokens> log_in_with_device_code(const login::Provider& provider,
                                              const login::Endpoints& endpoints);

}  // namespace kubus::cli
