#include "services/gateway/auth/tokens.h"

#include <openssl/crypto.h>

#include "services/gateway/auth/id_tokens.h"

namespace kubus::gateway {
namespace {

constexpr bus::Duration kTrusted = std::chrono::seconds(8), kSweepEvery = std::chrono::seconds(1);
constexpr size_t kMaxKnown = 4096;

Error refused(const std::string& why) {
  return Error(Code::kUnauthorized, "Unauthorized: " + why);
}

bool is_gone(const Result<Object>& found, const std::string& uid) {
  return found ? found->uid() != uid : found.error().code == Code::kNotFound;
}

}  // namespace

Tokens::Tokens(bus::Ports ports, kit::Client& client, std::unique_ptr<token::Verifier> key)
    : ports_(ports), client_(client), key_(std::move(key)) {}

Tokens::~Tokens() = default;

void Tokens::authenticate(const std::string& bearer, Done done) {
  if (auto machine = token::parse_join_token(bearer))
    return authenticate_machine(*machine, std::move(done));
  key();
  auto found = known_.find(bearer);
  if (found != known_.end() && found->second.token.expires > ports_.clock.wall_seconds() &&
      ports_.clock.now() - found->second.checked < kTrusted)
    return done(found->second.peer);
  if (found != known_.end()) known_.erase(found);
  if (id_tokens_ != nullptr && id_tokens_->authenticate(bearer, done)) return;
  reread_key();  // another machine may sign with a key that has just arrived
  auto read_token = read(bearer);
  if (!read_token) return done(read_token.error());
  check_account(bearer, std::make_shared<Known>(*std::move(read_token)), std::move(done));
}

const token::Verifier* Tokens::key() {
  constexpr bus::Duration kKeyTrusted = std::chrono::milliseconds(250);
  if (read_key_ && ports_.clock.now() - key_read_ >= kKeyTrusted) reread_key();
  return key_.get();
}

void Tokens::reread_key() {
  if (!key_ || !read_key_) return;
  key_read_ = ports_.clock.now();
  std::string text = read_key_();
  if (text == key_text_) return;
  auto key = token::Verifier::from_pem(text);
  if (!key) return;
  *key_ = *std::move(key);
  key_text_ = std::move(text);
  known_.clear();
  next_check_.clear();
}

void Tokens::authenticate_machine(const token::JoinToken& given, Done done) {
  ObjectKey secret{&schema::builtin_kind("", "secrets"), "kube-system",
                   token::secret_name_of(given.id)};
  client_.get(secret, lifetime_.bind([this, given, done](Result<Object> found) {
    if (!found && found.error().code != Code::kNotFound) return done(found.error());
    auto known = found ? token::read_join_token(*found) : std::nullopt;
    bool same =
        known && CRYPTO_memcmp(known->secret.data(), given.secret.data(), given.secret.size()) == 0;
    if (!same || known->expired(ports_.clock.wall_seconds()))
      return done(refused("the token is unknown or has expired"));
    Peer peer{token::user_of_token(given.id), {"system:bootstrappers"}};
    peer.groups.insert(peer.groups.end(), known->groups.begin(), known->groups.end());
    done(std::move(peer));
  }));
}

Result<Tokens::Known> Tokens::read(const std::string& bearer) const {
  if (!key_) return refused("this server accepts no bearer tokens");
  auto claims = key_->verify(bearer, ports_.clock.wall_seconds());
  if (!claims) return refused(claims.error().message);
  auto account = token::read_account(*claims);
  if (!account) return refused(account.error().message);
  if (!account->is_for(token::kIssuer)) return refused("the bearer token has another audience");
  Known out;
  out.token = *account;
  out.peer = {account->user, account->groups, account->account_uid, account->extra};
  return out;
}

void Tokens::check_account(const std::string& bearer, std::shared_ptr<Known> known, Done done) {
  ObjectKey key{&schema::builtin_kind("", "serviceaccounts"), known->token.ns,
                known->token.account};
  client_.get(key, lifetime_.bind([this, bearer, known, done](Result<Object> found) {
    if (is_gone(found, known->token.account_uid))
      return done(refused("the service account of the bearer token doesn't exist"));
    if (!found) return done(found.error());
    if (!known->token.pod.empty()) return check_pod(bearer, known, done);
    if (!known->token.secret.empty()) return check_secret(bearer, known, done);
    keep(bearer, *known);
    done(known->peer);
  }));
}

void Tokens::check_pod(const std::string& bearer, std::shared_ptr<Known> known, Done done) {
  ObjectKey key{&schema::builtin_kind("", "pods"), known->token.ns, known->token.pod};
  client_.get(key, lifetime_.bind([this, bearer, known, done](Result<Object> found) {
    if (is_gone(found, known->token.pod_uid))
      return done(refused("the Pod that the bearer token is bound to doesn't exist"));
    if (!found) return done(found.error());
    keep(bearer, *known);
    done(known->peer);
  }));
}

void Tokens::check_secret(const std::string& bearer, std::shared_ptr<Known> known, Done done) {
  ObjectKey key{&schema::builtin_kind("", "secrets"), known->token.ns, known->token.secret};
  client_.get(key, lifetime_.bind([this, bearer, known, done](Result<Object> found) {
    if (!found && found.error().code != Code::kNotFound) return done(found.error());
    if (!found || !known->token.is_held_by(*found, bearer))
      return done(refused("the bearer token was removed from its Secret"));
    keep(bearer, *known);
    done(known->peer);
  }));
}

void Tokens::keep(const std::string& bearer, const Known& known) {
  if (known_.size() >= kMaxKnown) known_.clear();
  Known& kept = known_[bearer] = known;
  kept.checked = ports_.clock.now();
}

std::shared_ptr<Exchange> Tokens::guard(const std::string& bearer,
                                        std::shared_ptr<Exchange> exchange) {
  sweep_later();
  return of_tokens_.guard(bearer, std::move(exchange));
}

void Tokens::sweep_later() {
  if (!sweep_) sweep_ = ports_.clock.after(kSweepEvery, [this] { sweep(); });
}

void Tokens::sweep() {
  sweep_.reset();
  bus::Instant now = ports_.clock.now();
  std::erase_if(next_check_, [now](const auto& entry) { return entry.second <= now; });
  std::vector<std::string> bearers = of_tokens_.keys();
  if (!bearers.empty() || !next_check_.empty()) sweep_later();
  for (const std::string& bearer : bearers) {
    if (!next_check_.emplace(bearer, now + kTrusted).second) continue;
    known_.erase(bearer);
    authenticate(bearer, [this, bearer](const Result<Peer>& peer) {
      if (peer || peer.error().code != Code::kUnauthorized) return;
      next_check_.erase(
          bearer);  // a request that was authenticated meanwhile ends in the next sweep
      of_tokens_.end(bearer);
    });
  }
}

}  // namespace kubus::gateway
