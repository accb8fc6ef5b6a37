#include "services/acme/issuer.h"

#include <fmt/format.h>

#include "bus/kit/projection.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::acme {
namespace {

constexpr const char *kSystem = "kube-system", *kGatewayGroup = "gateway.networking.k8s.io";
// An annotation of a copy: the name of its order.
constexpr const char* kCopyOf = "kubus.io/acme-order";
constexpr int64_t kWeek = 7 * 86'400;

std::string short_digest(const std::string& text, size_t digits) {
  return to_hex(secrets::sha256(as_bytes(text))).substr(0, digits);
}

bool is_fault_of_name(const std::string& name) {
  return name == fault::kWrongAddress || name == fault::kPortClosed || name == fault::kUnreachable;
}

ObjectKey system_secret(const std::string& name) {
  return {&schema::builtin_kind("", "secrets"), kSystem, name};
}

boost::json::object annotation_patch(boost::json::object annotations) {
  boost::json::object out;
  make_object(out, "metadata")["annotations"] = std::move(annotations);
  return out;
}

}  // namespace

Issuer::Issuer(bus::Ports ports, kit::Client& client, const kit::Fence& fence,
               IssuerOptions options)
    : ports_(ports),
      options_(std::move(options)),
      prefix_("acme-" + short_digest(options_.directory, 6) + "-"),
      account_(system_secret(prefix_ + "account-" + short_digest(options_.email, 6))),
      challenges_{&schema::builtin_kind("coordination.k8s.io", "leases"), kSystem, kChallengeLease},
      ingresses_(ports, client, {.kind = &schema::builtin_kind("networking.k8s.io", "ingresses")}),
      gateways_(ports, client, {.kind = &schema::builtin_kind(kGatewayGroup, "gateways")}),
      routes_(ports, client, {.kind = &schema::builtin_kind(kGatewayGroup, "httproutes")}),
      grpc_routes_(ports, client, {.kind = &schema::builtin_kind(kGatewayGroup, "grpcroutes")}),
      leases_(ports, client, {.kind = challenges_.kind, .ns = kSystem}),
      own_secrets_(ports, client, {.kind = account_.kind, .label_selector = kMark}),
      all_secrets_(
          ports, client,
          {.kind = account_.kind, .trim = kit::Projection::only(*account_.kind, {"metadata"})}),
      writer_(ports, client, fence, {&ingresses_, &gateways_, &leases_, &own_secrets_},
              [this] { wake(); }),
      recorder_(ports, client, {.component = "kubus-acme"}) {
  own_secrets_.on_change([this](const kit::Informer::Change& c) { on_own_secret(c); });
  for (kit::Informer* informer : informers()) {
    informer->on_change([this, informer](const kit::Informer::Change& c) {
      ObjectKey key = (c.now ? c.now : c.before).key();
      if (informer == &all_secrets_ && !is_foreign_.contains(key)) return;
      if (informer != &leases_ || key == challenges_ || key.name.starts_with(kReservationPrefix) ||
          (attempt_ && !attempt_->runs))
        wake();
    });
    informer->on_synced([this] { wake(); });
    informer->start();
  }
}

std::vector<kit::Informer*> Issuer::informers() {
  return {&ingresses_, &gateways_, &routes_, &grpc_routes_, &leases_, &own_secrets_, &all_secrets_};
}

void Issuer::on_own_secret(const kit::Informer::Change& change) {
  const Object& secret = change.now ? change.now : change.before;
  if (secret.ns() != kSystem || secret.label(kMark) != kOrderRole) return;
  std::string name(secret.name());
  if (change.now) {
    orders_.try_emplace(name, read_order(secret));
  } else if (!attempt_ || attempt_->name != name) {
    orders_.erase(name);
  }
}

void Issuer::wake() {
  if (!soon_) soon_ = ports_.clock.after(std::chrono::milliseconds(100), [this] { turn(); });
}

bool Issuer::reached(int64_t time) {
  if (time > now_) next_turn_ = std::min(next_turn_, time);
  return time <= now_;
}

void Issuer::turn() {
  constexpr int64_t kLongestSleep = 600;  // the wall clock can jump
  soon_.reset();
  if (!std::ranges::all_of(informers(), &kit::Informer::synced) || !keep_account()) return;
  now_ = ports_.clock.wall_seconds();
  next_turn_ = now_ + kLongestSleep;
  needed_orders_.clear();
  unordered_.clear();
  Demands demands(options_.domains);
  for (kit::Informer* informer : {&ingresses_, &gateways_, &routes_, &grpc_routes_}) {
    for (const auto& [name, object] : informer->all()) demands.add(object);
  }
  std::erase_if(is_foreign_,
                [&](const auto& one) { return !demands.by_secret().contains(one.first); });
  reserve_hosts(demands);
  std::map<ObjectKey, Trouble> troubles;
  for (const auto& [secret, demand] : demands.by_secret()) {
    Trouble trouble = pursue(secret, demand, demands);
    if (!trouble.failure) continue;
    for (const ObjectKey& requester : demand.requesters) troubles.emplace(requester, trouble);
  }
  for (kit::Informer* informer : {&ingresses_, &gateways_}) {
    for (const auto& [name, object] : informer->all()) report(object, troubles[object.key()]);
  }
  keep_orders(demands);
  wanted_[challenges_] = annotation_patch(
      {{kThumbprint, thumbprint_}, {kHosts, attempt_ ? joined_hosts(attempt_->hosts) : ""}});
  writer_.want(std::exchange(wanted_, {}));
  if (attempt_ && !attempt_->runs) continue_attempt();
  later_ = ports_.clock.after(std::chrono::seconds(next_turn_ - now_), [this] { wake(); });
}

bool Issuer::keep_account() {
  if (account_key_.empty()) {
    account_key_ = pair_in(own_secrets_.find(kSystem, account_.name)).key_pem;
    if (thumbprint_of(account_key_).empty()) {
      auto created = pki::make_signing_key();
      if (!created) ports_.log.error(created.error().message);
      account_key_ = created ? created->key_pem : "";
    }
    thumbprint_ = thumbprint_of(account_key_);
  }
  wanted_[account_] = secret_fields(kAccountRole, {"", account_key_});
  return !account_key_.empty();
}

// Only a namespace that is alone with a host gets it, so a request evicts nobody.
void Issuer::reserve_hosts(const Demands& all) {
  std::vector<Object> leases, requesters;
  for (const auto& [name, lease] : leases_.all()) {
    if (!lease.name().starts_with(kReservationPrefix)) continue;
    leases.push_back(lease);
    wanted_[lease.key()] = nullptr;
  }
  for (kit::Informer* informer : {&ingresses_, &gateways_}) {
    for (const auto& [name, object] : informer->all()) requesters.push_back(object);
  }
  owners_ = reserved_hosts(leases, requesters);
  for (const auto& [secret, demand] : all.by_secret()) {
    if (demand.refusal) continue;
    for (const std::string& host : demand.hosts) {
      if (all.namespaces_serving(host, demand.requesters).size() == 1)
        owners_.emplace(host, secret.ns);
    }
  }
  std::map<std::string, Hosts> by_namespace;
  for (const auto& [host, ns] : owners_) by_namespace[ns].insert(host);
  for (const auto& [ns, hosts] : by_namespace) {
    boost::json::object notes;
    notes[kHosts] = joined_hosts(hosts);
    wanted_[{challenges_.kind, kSystem, kReservationPrefix + ns}] =
        annotation_patch(std::move(notes));
  }
}

Issuer::Trouble Issuer::pursue(const ObjectKey& secret, const Demand& demand, const Demands& all) {
  if (secret.kind != account_.kind) return {demand.refusal};
  Object present = all_secrets_.find(secret.ns, secret.name);
  // cert-manager keeps the labels of a Secret that it takes over.
  bool foreign = present && (present.label(kMark) != kCopyRole ||
                             present.annotation("cert-manager.io/certificate-name"));
  if (!std::exchange(is_foreign_[secret], foreign) && foreign) {
    for (const ObjectKey& key : demand.requesters)
      recorder_.normal(
          (key.kind->builtin_name() == "Ingress" ? ingresses_ : gateways_).find(key.ns, key.name),
          "SecretKept",
          "Kubus hasn't created the Secret " + secret.name +
              ", and leaves it as it is; delete it to get a certificate by ACME");
  }
  if (foreign) return {};
  std::string name = prefix_ + short_digest(secret.ns + "/" + joined_hosts(demand.hosts), 32);
  Object copy = own_secrets_.find(secret.ns, secret.name);
  bool is_current = present && present.annotation(kCopyOf) == name;
  if (Failure refusal = demand.refusal ? demand.refusal : check_ownership(secret.ns, demand, all))
    return {refusal, is_current ? pki::end_of(pair_in(copy).certificate_pem) : 0};
  // Each has a check and a Secret in kube-system, which no quota counts.
  constexpr int kMaxUnordered = 50;
  bool unordered = !orders_.contains(name) || orders_.at(name).first_attempt == 0;
  if (unordered && ++unordered_[secret.ns] > kMaxUnordered)
    return {{fault::kInvalid,
             "50 other certificates of this namespace are still waiting for their first order"}};

  needed_orders_.insert(name);
  Order& order = orders_.try_emplace(name, Order{secret.ns, demand.hosts}).first->second;
  Validity validity = order.validity;
  if (validity.end != 0) {
    boost::json::object notes;
    notes[kCopyOf] = name;
    wanted_[secret] = secret_fields(kCopyRole, order.issued, std::move(notes));
    if (std::string why = writer_.refusal(secret); !why.empty())
      return {{fault::kSecretRefused, why}};
  } else if (is_current) {
    // The namespace was restored or imported without kube-system.
    if (!copy) return {};
    validity = Validity::of(pair_in(copy).certificate_pem);
  }
  if (!reached(validity.renewal())) return {};
  if (reached(order.next_attempt) && (!attempt_ || attempt_->name != name)) {
    if (Failure limit = check_limits(order)) return {limit, validity.end};
    bool passed = passes_check(name, order.hosts);
    if (passed && is_fault_of_name(order.failure.fault)) order.failure = {};
    if (passed && !attempt_) {
      order.begin_attempt(now_);
      attempt_ = Attempt{name, order.hosts};
      checks_.erase(name);
    }
  }
  return {order.failure, validity.end};
}

// A namespace that has the certificate keeps it. Otherwise anybody could stop its renewal.
Failure Issuer::check_ownership(const std::string& ns, const Demand& demand,
                                const Demands& all) const {
  for (const std::string& host : demand.hosts) {
    if (auto owner = owners_.find(host); owner != owners_.end() && owner->second == ns) continue;
    auto holds = [&](const auto& entry) {
      const Order& order = entry.second;
      return order.ns == ns && order.validity.end != 0 && !order.released &&
             order.hosts.contains(host);
    };
    if (all.namespaces_serving(host, demand.requesters).size() > 1 &&
        std::ranges::none_of(orders_, holds))
      return {fault::kHostTaken, "another namespace serves " + host};
  }
  return {};
}

Failure Issuer::check_limits(const Order& order) {
  int64_t recent = 0;
  for (const auto& [name, other] : orders_) {
    if (!name.starts_with(prefix_)) continue;
    if (!reached(other.pauses_until))
      return {fault::kRateLimited, "the CA has requested a pause; the next attempt is at " +
                                       codec::format_time(other.pauses_until)};
    if (other.ns == order.ns && !reached(other.first_attempt + kWeek)) ++recent;
  }
  if (order.first_attempt != 0 || recent < options_.weekly_limit) return {};
  return {fault::kWeeklyLimit,
          fmt::format("this namespace has reached its limit of {} new certificates in 7 days",
                      options_.weekly_limit)};
}

bool Issuer::passes_check(const std::string& name, const Hosts& hosts) {
  // Failures in the first 15 seconds aren't reported. haproxy starts only with the first Ingress,
  // and the nodes then need some seconds to agree on who holds the address for visitors.
  constexpr int64_t kQuietFailures = 4, kLongestDelay = 60, kMaxRunning = 16;
  if (!options_.check) return true;
  Check& check = checks_[name];
  if (!reached(check.next)) return check.passed;
  auto runs = [](const auto& entry) { return entry.second.runs; };
  if (check.runs ||
      (check.failures > 0 && std::ranges::count_if(checks_, runs) >= kMaxRunning / 2) ||
      std::ranges::count_if(checks_, runs) >= kMaxRunning)
    return false;  // names that keep failing leave room for the others
  check.runs = true;
  options_.check(
      hosts, thumbprint_, serving_nodes(), lifetime_.bind([=, this](const Failure& failure) {
        int64_t failures = failure ? checks_[name].failures + 1 : 0;
        int64_t delay =
            failure ? backoff_delay<int64_t>(1, kLongestDelay, failures - 1) : kLongestDelay;
        checks_[name] = {failures, ports_.clock.wall_seconds() + delay, false, !failure};
        if (auto order = orders_.find(name); order != orders_.end() && failures > kQuietFailures)
          order->second.failure = failure;
        wake();
      }));
  return false;
}

// An order that nobody needs stays while it has a certificate or counts for a limit.
void Issuer::keep_orders(const Demands& all) {
  if (attempt_) needed_orders_.insert(attempt_->name);
  std::erase_if(checks_, [&](const auto& one) {
    return !one.second.runs && !needed_orders_.contains(one.first);
  });
  for (auto at = orders_.begin(); at != orders_.end();) {
    auto& [name, order] = *at;
    bool alone = true;
    for (const std::string& host : order.hosts) {
      std::set<std::string> serving = all.namespaces_serving(host);
      order.released |= !serving.empty() && !serving.contains(order.ns);
      alone &= serving == std::set{order.ns};
    }
    if (alone) order.released = false;
    bool ends =
        !needed_orders_.contains(name) &&
        reached(std::max({order.validity.end, order.first_attempt + kWeek, order.next_attempt}));
    if (ends) {
      wanted_[system_secret(name)] = nullptr;
    } else if (order.first_attempt != 0 || order.failure) {
      wanted_[system_secret(name)] = order_fields(order);
    }
    at = ends && !own_secrets_.find(kSystem, name) ? orders_.erase(at) : std::next(at);
  }
}

void Issuer::report(const Object& object, const Trouble& trouble) {
  if (!trouble.failure && !object.annotation(kFailure)) return;
  boost::json::object notes{{kFailure, nullptr}, {kFailedAt, nullptr}, {kExpiresAt, nullptr}};
  if (trouble.failure) {
    notes[kFailure] = trouble.failure.fault + ": " + trouble.failure.message;
    notes[kFailedAt] = codec::format_time(
        codec::parse_time(object.annotation(kFailedAt).value_or("")).value_or(now_));
    if (trouble.expires != 0) notes[kExpiresAt] = codec::format_time(trouble.expires);
  }
  wanted_[object.key()] = annotation_patch(std::move(notes));
}

Hosts Issuer::serving_nodes(const Object& answered) const {
  const std::string_view prefix = requests::kServingLeasePrefix;
  Hosts out;
  for (const auto& [key, lease] : leases_.all()) {
    if (lease.name().starts_with(prefix) &&
        (!answered || lease.annotation(kAnswered) == std::to_string(answered.revision().value())))
      out.emplace(lease.name().substr(prefix.size()));
  }
  return out;
}

// Starts the client once the attempt is durable and the nodes answer its challenges.
void Issuer::continue_attempt() {
  constexpr int64_t kNodeSeconds = 10;  // a dead node keeps its Lease for a minute
  for (const ObjectKey& key : {account_, system_secret(attempt_->name), challenges_}) {
    if (std::string why = writer_.refusal(key); !why.empty())
      return end_attempt({{fault::kCannotOrder, why}});
    if (!writer_.is_written(key)) return;
  }
  if (attempt_->published == 0) attempt_->published = now_;
  Hosts ready = serving_nodes(leases_.find(kSystem, kChallengeLease));
  if ((ready.empty() || ready != serving_nodes()) && !reached(attempt_->published + kNodeSeconds))
    return;
  if (ready.empty())
    return end_attempt({{fault::kCannotOrder, "no node's Ingress answers challenges"}});
  attempt_->runs = true;
  ports_.log.info("orders a certificate for " + joined_hosts(attempt_->hosts));
  options_.order(attempt_->hosts, account_key_, lifetime_.bind([this](const Outcome& outcome) {
    if (outcome.new_account_key) return adopt_account(*outcome.new_account_key);
    end_attempt(outcome);
  }));
}

// The attempt starts again once the key is durable and the nodes answer with its thumbprint.
void Issuer::adopt_account(const std::string& key) {
  if (thumbprint_of(key).empty())
    return end_attempt({{fault::kOrderFailed, "lego has left no P-256 key for the new account"}});
  account_key_ = key;
  thumbprint_ = thumbprint_of(key);
  if (attempt_->has_registered)
    return end_attempt(
        {{fault::kOrderFailed, "the CA doesn't find the account that it has just registered"}});
  attempt_ = Attempt{.name = attempt_->name, .hosts = attempt_->hosts, .has_registered = true};
  wake();
}

void Issuer::end_attempt(const Outcome& outcome) {
  ports_.log.write(outcome.failure ? bus::Level::kWarn : bus::Level::kInfo,
                   joined_hosts(attempt_->hosts) + ": " +
                       (outcome.failure ? outcome.failure.message : "the certificate is issued"));
  orders_.at(attempt_->name).end_attempt(outcome, ports_.clock.wall_seconds());
  attempt_.reset();
  wake();
}

}  // namespace kubus::acme
