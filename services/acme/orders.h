// The record of one certificate of one namespace. It is a Secret in kube-system, where the users of
// that namespace can't reset it. Pure. Times are Unix seconds.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <set>
#include <string>

#include "schemas/lib/object.h"
#include "services/common/host/pki/pki.h"

namespace kubus::acme {

using Hosts = std::set<std::string>;

// Values of the label kMark.
inline constexpr const char *kAccountRole = "account", *kOrderRole = "order",
                            *kCopyRole = "certificate";

struct Failure {
  std::string fault, message;
  explicit operator bool() const { return !fault.empty(); }
};

// The result of a run of the ACME client.
struct Outcome {
  Failure failure;
  int64_t retry_at = 0;  // as the CA demands
  pki::KeyPair issued = {};
  // The CA had no account for the given key. The client has registered this one and ordered
  // nothing.
  std::optional<std::string> new_account_key = {};
};

struct Validity {
  int64_t start = 0, end = 0;  // 0: there is no certificate
  static Validity of(const std::string& pem) { return {pki::start_of(pem), pki::end_of(pem)}; }
  int64_t renewal() const { return end - (end - start) / 3; }
};

struct Order {
  std::string ns;
  Hosts hosts;
  pki::KeyPair issued;
  Validity validity;
  Failure failure;
  int64_t attempts = 0;      // since the last success
  int64_t false_starts = 0;  // further attempts, of which the CA has seen no order
  int64_t first_attempt = 0, next_attempt = 0;
  int64_t pauses_until = 0;  // all other orders at this CA
  bool released = false;     // one of the hosts has moved to another namespace

  // Counts an attempt before it starts, so that a process that keeps ending backs off too.
  void begin_attempt(int64_t now);
  void end_attempt(const Outcome& outcome, int64_t now);
};

Order read_order(const Object& secret);
pki::KeyPair pair_in(const Object& secret);
// Both return the fields of a Secret.
boost::json::object order_fields(const Order& order);
boost::json::object secret_fields(std::string_view role, const pki::KeyPair& pair,
                                  boost::json::object annotations = {});

std::string joined_hosts(const Hosts& hosts);
// Returns the thumbprint (RFC 7638) of a private P-256 key; "" for any other text.
std::string thumbprint_of(const std::string& key_pem);

}  // namespace kubus::acme
