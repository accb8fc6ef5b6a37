// Follows a rotation of the CA or of the key of tokens, without a restart.
#include <utility>

#include "services/common/host/pki/bundles.h"
#include "services/store/store.h"

namespace kubus::store {
namespace {

// Whether `now` is the next step of a rotation, and the private key has changed with it.
bool continues(const std::string& before, const std::string& now, const std::string& key) {
  return now != before && pki::share_a_key(before, now) &&
         pki::key_hash(key) == pki::key_hash(pki::first_block_of(now));
}

}  // namespace

bool Store::follow_signing_files() {
  SigningFiles now = options_.read_signing_files();
  bool changed = false;
  if (continues(options_.cluster_ca, now.cluster_ca, now.ca_key)) {
    options_.cluster_ca = now.cluster_ca;
    options_.ca_key = now.ca_key;
    executor_->set_authority(now.cluster_ca, now.ca_key);
    changed = true;
  }
  if (verifier_ && continues(options_.token_public_keys, now.token_public_keys, now.token_key)) {
    auto signer = token::Signer::from_pem(now.token_key);
    auto verifier = token::Verifier::from_pem(now.token_public_keys);
    if (signer && verifier) {
      *signer_ = *std::move(signer);
      *verifier_ = *std::move(verifier);
      options_.token_key = now.token_key;
      options_.token_public_keys = now.token_public_keys;
    }
  }
  // Its publication shows `kubus rotate` that the store has the keys of tokens.
  if (now.token_public_keys == options_.token_public_keys && !now.front_proxy_ca.empty())
    changed |= std::exchange(options_.front_proxy_ca, now.front_proxy_ca) != now.front_proxy_ca;
  return changed;
}

void Store::on_signing_files_timeout() {
  signing_files_timer_ = ports_.clock.after(std::chrono::seconds(1), [this] {
    if (follow_signing_files() && serving_) publish_first_objects();
    on_signing_files_timeout();
  });
}

}  // namespace kubus::store
