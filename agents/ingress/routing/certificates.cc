#include "agents/ingress/routing/certificates.h"

#include <algorithm>

#include "schemas/lib/base/lookup.h"

namespace kubus::ingress {
namespace {

constexpr size_t kMaxHostsInLine = 100;  // haproxy limits the lines of its lists

// Returns the wildcard that TLS applies to the host; "": none.
std::string wildcard_for(const std::string& host) {
  size_t dot = host.find('.');
  return dot == host.npos ? "" : "*" + host.substr(dot);
}

}  // namespace

class CertificateChoice::OnPort {
 public:
  OnPort(const CertificateChoice& all, uint16_t port, const acme::HostOwners& reserved)
      : reserved_(reserved), users_(value_or_empty(all.users_, port)) {
    for (const auto& [host, user] : users_) offers_[host];
    for (const auto& [host, ns] : reserved_) offers_[host];
    for (const CertificateOffer& offer : all.offers_) {
      if (offer.port != port) continue;
      for (const std::string& host : offer.hosts) offers_[host].push_back(&offer);
    }
    for (const CertificateOffer& offer : all.offers_) {
      if (offer.port == port && offer.hosts.empty()) add_by_own_names(offer);
    }
    // The certificate of a reserved host serves on all ports.
    for (const CertificateOffer& offer : all.offers_) {
      if (offer.port == port) continue;
      for (const std::string& host : offer.hosts.empty() ? offer.secret.hosts : offer.hosts) {
        if (value_or_empty(reserved_, host) == offer.ns) offers_[host].push_back(&offer);
      }
    }
  }

  std::vector<Certificate> run() {
    // Wildcards come first in this order, so each host finds the lines of its own.
    for (const auto& [host, offers] : offers_) {
      Offers chosen = choose(host);
      host.starts_with('*') ? add_wildcard(host, chosen) : add_host(host, chosen);
    }
    return std::move(out_);
  }

 private:
  using Offers = std::vector<const CertificateOffer*>;

  std::string owner_of(const std::string& host) const {
    if (reserved_.contains(host)) return reserved_.at(host);
    return value_or_empty(users_, users_.contains(host) ? host : wildcard_for(host)).ns;
  }

  void add_by_own_names(const CertificateOffer& offer) {
    for (const std::string& host : offer.secret.hosts) {
      std::string owner = owner_of(host);
      if (owner.empty() || owner == offer.ns || host.starts_with('*'))
        offers_[host].push_back(&offer);
    }
  }

  // Returns the offers of the first source in the namespace, one for each type of key. Without `ns`
  // all namespaces count.
  Offers first_for(const std::string& name, const std::string& ns) const {
    Offers out;
    for (const CertificateOffer* offer : value_or_empty(offers_, name)) {
      if (!ns.empty() && offer->ns != ns) continue;
      if (!out.empty() && offer->source != out[0]->source) continue;
      if (!has_key_type(out, offer->secret.key_type)) out.push_back(offer);
    }
    return out;
  }

  static bool has_key_type(const Offers& offers, int type) {
    return std::ranges::any_of(offers, [&](const auto* o) { return o->secret.key_type == type; });
  }

  Offers choose(const std::string& host) const {
    std::vector<std::string> namespaces{owner_of(host)};
    if (!reserved_.contains(host)) namespaces.emplace_back();
    for (const std::string& ns : namespaces) {
      for (const std::string& name : {host, wildcard_for(host)}) {
        if (Offers found = first_for(name, ns); !found.empty()) return found;
      }
    }
    return {};
  }

  void add_wildcard(const std::string& wildcard, const Offers& chosen) {
    wildcards_[wildcard] = {chosen, out_.size()};
    for (const CertificateOffer* offer : chosen) out_.push_back({{wildcard}, offer->secret.pem});
  }

  void add_host(const std::string& host, const Offers& chosen) {
    const Wildcard wildcard = value_or_empty(wildcards_, wildcard_for(host));
    if (chosen == wildcard.offers && (!chosen.empty() || !reserved_.contains(host))) return;
    // haproxy prefers the host's own name to a wildcard only among keys of one type.
    for (size_t i = 0; i < wildcard.offers.size(); ++i) {
      if (!has_key_type(chosen, wildcard.offers[i]->secret.key_type))
        out_[wildcard.first_line + i].exceptions.push_back(host);
    }
    if (chosen.empty()) add_to_line(nullptr, host);
    for (const CertificateOffer* offer : chosen) add_to_line(offer, host);
  }

  // Without an offer, the host gets the node's certificate.
  void add_to_line(const CertificateOffer* offer, const std::string& host) {
    auto line = lines_.find(offer);
    if (line == lines_.end() || out_[line->second].hosts.size() == kMaxHostsInLine) {
      line = lines_.insert_or_assign(offer, out_.size()).first;
      out_.push_back({{}, offer ? offer->secret.pem : ""});
    }
    out_[line->second].hosts.push_back(host);
  }

  struct Wildcard {
    Offers offers;
    size_t first_line = 0;  // in out_
  };

  const acme::HostOwners& reserved_;
  const std::map<std::string, User> users_;
  std::map<std::string, Offers> offers_;  // by host, the best one first
  std::map<std::string, Wildcard> wildcards_;
  std::map<const CertificateOffer*, size_t> lines_;  // the last one of each offer in out_
  std::vector<Certificate> out_;
};

void CertificateChoice::add_user(uint16_t port, const std::string& host, const Object& object,
                                 int64_t since) {
  if (host.empty()) return;
  User user{std::string(object.ns()), since};
  auto known = users_[port].try_emplace(host.starts_with('.') ? "*" + host : host, user).first;
  if (since < known->second.since) known->second = std::move(user);
}

std::vector<Certificate> CertificateChoice::choose(uint16_t port,
                                                   const acme::HostOwners& reserved) const {
  std::vector<Certificate> out = OnPort(*this, port, reserved).run();
  for (Certificate& certificate : out) certificate.port = port;
  return out;
}

}  // namespace kubus::ingress
