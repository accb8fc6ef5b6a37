// Chooses the certificate of each host. haproxy would choose by the names in the certificates and
// by the types of their keys, whoever has stored them. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agents/ingress/routing/model.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/acme/reserved_hosts.h"

namespace kubus::ingress {

struct TlsSecret {
  std::string pem;                      // "": it can't be used
  std::string reason, message = {};     // why not
  std::vector<std::string> hosts = {};  // that the certificate names, in lower case
  int key_type = 0;                     // OpenSSL's id
};

// A certificate that an Ingress or a listener names.
struct CertificateOffer {
  uint16_t port = 0;  // as in Certificate
  std::string ns;
  std::string source;              // identifies the Ingress or the listener
  std::vector<std::string> hosts;  // none: those of the certificate
  TlsSecret secret;
};

// A host belongs to the namespace that has reserved it, or else to the one that has served it
// longest. It gets its owner's certificate. If the owner offers none, a reserved host gets the
// node's certificate. Any other host then gets the first offer that lists it, or has a wildcard.
class CertificateChoice {
 public:
  // Of equal offers the first one counts.
  void add(CertificateOffer offer) { offers_.push_back(std::move(offer)); }
  // Notes that the Ingress or Gateway serves the host, which is written as in Route.
  void add_user(uint16_t port, const std::string& host, const Object& object, int64_t since);

  // Returns the certificates of one port.
  std::vector<Certificate> choose(uint16_t port, const acme::HostOwners& reserved) const;

 private:
  class OnPort;
  struct User {
    std::string ns;
    int64_t since = 0;
  };

  std::vector<CertificateOffer> offers_;
  std::map<uint16_t, std::map<std::string, User>> users_;  // by port and host
};

}  // namespace kubus::ingress
