// Which certificates a cluster's Revocations cover. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "schemas/lib/token/certificate.h"

namespace kubus::revocations {

inline constexpr size_t kDigestDigits = 64;
inline constexpr char kRefusal[] = "Unauthorized: the client certificate was revoked";

const schema::KindInfo& kind();

// The spec of a Revocation.
struct Revocation {
  std::string user = {}, fingerprint = {}, key_digest = {};
  int64_t issued_until = 0;  // unix seconds; 0: not set

  static Revocation from(JsonFields spec);
  static Revocation of(const Object& object);
  static Revocation of(const token::Certificate& certificate);
  boost::json::object spec() const;
  // Returns the object that creates it.
  boost::json::object object() const;
  // Equal specs have equal names, so a name can't be taken by another spec.
  std::string name() const;
};

// Return the certificate with which an identity was authenticated; nullopt: with none.
std::optional<token::Certificate> certificate_in(std::string_view user,
                                                 std::string_view credential_id,
                                                 std::string_view details);
std::optional<token::Certificate> certificate_in(
    std::string_view user, const std::map<std::string, std::vector<std::string>>& extra);

class List {
 public:
  // Reads the result of text(). An empty text is an empty list. kBadRequest: it is malformed.
  static Result<List> parse(std::string_view text);
  std::string text() const;

  // Returns false if the list has it already.
  bool add(const Revocation& revocation);
  const std::map<std::string, Revocation>& by_name() const { return all_; }
  bool empty() const { return all_.empty(); }

  bool covers(const token::Certificate& certificate) const;
  // Whether a revoked certificate is known to have this name.
  bool names(std::string_view user) const { return users_.contains(user); }
  // Returns the time up to which all certificates of the user are revoked; 0: there is none.
  int64_t issued_until(std::string_view user) const;
  // Whether the rights of a status.writer have ended. If its credential isn't recorded, any revoked
  // certificate of its name counts. Its impersonator is checked in its place.
  bool covers_writer(JsonFields writer) const;

 private:
  std::map<std::string, Revocation> all_;
  std::set<std::string, std::less<>> digests_;         // of certificates and of keys
  std::map<std::string, int64_t, std::less<>> users_;  // with issued_until()
};

// Returns the part of a status.writer that was authenticated: its impersonator, if it has one.
JsonFields authenticated_part(JsonFields writer);
// Whether an earlier release recorded the writer, which may have had a certificate.
bool lacks_credential(JsonFields writer);

}  // namespace kubus::revocations
