// Makes the store fill the Secrets that hold tokens of service accounts, and deletes them after
// their account. It reads no values of Secrets. Loop thread only.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/reconciler.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/token/account.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::tokens {
namespace {

constexpr bus::Duration kConfirmRetry = std::chrono::seconds(1);

std::optional<std::string_view> filled_for(const Object& secret) {
  auto former = secret.annotation(token::kFormerFilledFor);
  return former ? former : secret.annotation(token::kFilledFor);
}

bool may_hold_token(const Object& secret) {
  return filled_for(secret) || secret.annotation(token::kAccountName);
}

std::vector<Object> in_namespace(const kit::Informer& informer, std::string_view ns) {
  std::vector<Object> out;
  const auto& all = informer.all();
  for (auto at = all.lower_bound({std::string(ns), ""}); at != all.end() && at->first.first == ns;
       ++at)
    out.push_back(at->second);
  return out;
}

}  // namespace

class TokenSecrets : public Controller {
 public:
  explicit TokenSecrets(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_secret(const kit::Informer::Change& change);
  void on_account(const kit::Informer::Change& change);
  void reconcile(kit::Pass& pass);
  void confirm(const Object& secret, const std::string& account_uid);

  kit::Client& client_;
  kit::Informer& secrets_;
  kit::Informer& accounts_;
  std::set<std::string> holders_;   // keys of Secrets
  std::set<std::string> orphaned_;  // uids of those whose account the store doesn't have
  kit::Reconciler reconciler_;
  Lifetime lifetime_;
};

TokenSecrets::TokenSecrets(Shared& shared)
    : client_(shared.client),
      secrets_(shared.informers.metadata("", "secrets")),
      accounts_(shared.informers.metadata("", "serviceaccounts")),
      reconciler_(shared.ports, shared.client, {.name = "tokens"}, {&secrets_, &accounts_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  secrets_.on_change([this](const kit::Informer::Change& c) { on_secret(c); });
  accounts_.on_change([this](const kit::Informer::Change& c) { on_account(c); });
}

void TokenSecrets::on_secret(const kit::Informer::Change& change) {
  if (change.before) {
    holders_.erase(key_of(change.before));
    orphaned_.erase(std::string(change.before.uid()));
  }
  if (!change.now || !may_hold_token(change.now)) return;
  holders_.insert(key_of(change.now));
  reconciler_.add(key_of(change.now), revision_of(change));
}

void TokenSecrets::on_account(const kit::Informer::Change& change) {
  if (change.before && change.now && change.before.uid() == change.now.uid()) return;
  std::string prefix = std::string((change.now ? change.now : change.before).ns()) + "/";
  for (auto at = holders_.lower_bound(prefix); at != holders_.end() && at->starts_with(prefix);
       ++at)
    reconciler_.add(*at, revision_of(change));
}

void TokenSecrets::reconcile(kit::Pass& pass) {
  Object secret = find(secrets_, pass.key());
  if (!secret || secret.terminating() || !may_hold_token(secret)) return;
  std::string account_uid(filled_for(secret).value_or(""));
  // The store fills it with any change. It writes nothing if the type or the account doesn't fit.
  if (account_uid.empty()) return pass.merge_patch(secret.key(), "{}", "", secret.uid());
  for (const Object& account : in_namespace(accounts_, secret.ns())) {
    if (account.uid() == account_uid) return;
  }
  if (!orphaned_.contains(std::string(secret.uid()))) return confirm(secret, account_uid);
  pass.remove(secret.key(), secret.uid());
}

// Confirms with the store that the account is gone: the cache may be behind.
void TokenSecrets::confirm(const Object& secret, const std::string& account_uid) {
  auto on_accounts = [this, secret, account_uid](const Result<kit::Page>& page) {
    Object present = find(secrets_, key_of(secret));
    if (!present || present.revision() != secret.revision()) return;
    bool gone = page && std::ranges::none_of(page->items, [&](const Object& account) {
                  return account.uid() == account_uid;
                });
    if (gone) orphaned_.emplace(secret.uid());
    reconciler_.add(key_of(secret), {}, gone ? bus::Duration() : kConfirmRetry);
  };
  client_.list_all(*accounts_.options().kind, secret.ns(), "", "", lifetime_.bind(on_accounts));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<TokenSecrets>(shared);
}

}  // namespace kubus::controllers::tokens
