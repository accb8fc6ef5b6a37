// Whether the credential of a request, or of a recorded writer, still counts, and with which
// groups. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "bus/ports/ports.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/store/state/view.h"

namespace kubus::wire {
struct Identity;
}

namespace kubus::store {

// The values of a WriterCredential's type.
inline constexpr std::string_view kByCertificate = "Certificate", kByToken = "Token",
                                  kByLogin = "Login";

// Ends the recorded uid of a user whose rights end with time, or with a group. Earlier releases,
// which would let them last, then find no such user.
inline constexpr std::string_view kLimitedUid = "/limited";

// Returns the credential in the form of a WriterCredential. It is empty if a gateway of an earlier
// release has sent the identity of a certificate.
boost::json::object credential_of(const wire::Identity& identity);

class Credentials {
 public:
  // `kept` counts in addition to the stored Revocations: a restored state can lack some.
  Credentials(const bus::Clock& clock, revocations::List kept, bus::Duration login_groups_time);

  int64_t now() const { return clock_.wall_seconds(); }
  // The result is valid until the next call of a method.
  const revocations::List& revoked(const View& view) const;
  // Returns kUnauthorized if the identity's certificate is revoked. If it names no credential, any
  // revoked certificate of its name counts.
  Status check(const wire::Identity& identity, const View& view) const;

  // Removes the groups that a recorded user has lost with its User or at its provider. Returns why,
  // if a login can bring them back; else "".
  std::string narrow_groups(boost::json::object* user, const View& view) const;

  // An object of the kind is about to be written, in place of any changes that were undone.
  void on_write(const schema::KindInfo& kind);

 private:
  std::string narrow_by_login(boost::json::object* user, const View& view) const;

  const bus::Clock& clock_;
  revocations::List kept_;
  bus::Duration login_groups_time_;
  // Revocations are only added, so their number identifies a state.
  mutable std::optional<uint64_t> cached_count_;
  mutable revocations::List cached_;
};

}  // namespace kubus::store
