// Runs the exec plugin of a kubeconfig's user, and keeps its credentials until they expire.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::remote {

struct Context;

// A plugin that exits with EX_TEMPFAIL may succeed later.
inline constexpr int kPluginRetryCode = 75;

class ExecPlugin {
 public:
  struct Credentials {
    std::string token, certificate_pem, key_pem;
    std::optional<int64_t> expires = {};  // unix seconds
  };

  // Blocks while the program runs. It writes to this process's standard error, and may read a
  // terminal on standard input. kBadRequest: the entry is invalid, or its program can't be started;
  // kUnavailable: see kPluginRetryCode; else kUnauthorized. A failure is kept for ten seconds.
  Result<Credentials> credentials(const Context& context, int64_t now);
  // Whether credentials() would return those of an earlier run.
  bool has_credentials(int64_t now) const;
  // Returns the expiry of the kept credentials, if they have one.
  std::optional<int64_t> expires() const { return kept_ ? kept_->expires : std::nullopt; }
  // Call it when the server has refused the credentials.
  void drop() { kept_.reset(); }

 private:
  std::optional<Credentials> kept_;
  std::optional<Error> failure_;
  int64_t failed_at_ = 0;
  bool has_run_ = false;
};

}  // namespace kubus::remote
