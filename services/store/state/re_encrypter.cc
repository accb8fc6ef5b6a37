#include "services/store/state/re_encrypter.h"

#include <algorithm>

namespace kubus::store {

Status load_keys(StateContext* context) {
  const auto& read_keys = context->options.read_keys;
  auto keys = read_keys ? read_keys() : secrets::KeyRing();
  if (!keys) return keys.error();
  if (read_keys && keys->empty())
    return Error(Code::kBadRequest, "no encryption keys for Secrets are configured");
  context->keys = std::make_shared<const secrets::KeyRing>(*std::move(keys));
  return {};
}

Status ReEncrypter::check_bodies() {
  if (context_.options.closed_secrets) return {};
  const secrets::KeyRing& keys = *context_.keys;
  bool old = false;
  Merged m = context_.tables.merged(Keyspace::kSecrets, context_.committed.number);
  for (m.seek_from(""); m.valid(); m.next()) {
    Status s = secrets::check(keys, {context_.cluster_id, read_u64(m.key(), 0)}, m.value());
    if (!s) return s;
    auto header = secrets::header_of(m.value());
    old |= !keys.empty() && (!header || header->key_id != keys.newest().id);
  }
  if (old) start();
  return {};
}

// Up to the latest revision. The open batch may have bodies under the former key.
void ReEncrypter::start() {
  active_ = true;
  found_plain_ = taken_over_ = false;
  at_ = changed_ = 0;
  to_ = context_.latest.revision.value();
}

// A newer key in the file may not have reached the other members yet: it is taken only if the
// present one is gone.
void ReEncrypter::take_over() {
  if (context_.keys->empty()) return;
  auto present = context_.keys;
  if (Status s = load_keys(&context_); !s) context_.ports.log.error(s.error().message);
  if (context_.keys->find(present->newest().id) != nullptr) context_.keys = present;
  start();
  taken_over_ = true;
}

void ReEncrypter::learn_key_of(ByteView body) {
  auto header = secrets::header_of(body);
  if (!header || header->key_id == 0 || header->key_id == missing_key_ ||
      context_.keys->find(header->key_id) != nullptr)
    return;
  missing_key_ = header->key_id;
  if (!lacks_key()) return;
  context_.ports.log.error("the file of encryption keys lacks the key " +
                           secrets::id_text(header->key_id) + "; copy it from another member");
}

bool ReEncrypter::lacks_key() {
  if (missing_key_ != 0 && load_keys(&context_) && context_.keys->find(missing_key_) != nullptr)
    missing_key_ = 0;
  return missing_key_ != 0;
}

// What is written from now on is under the newest key, so all other bodies have lower revisions.
Result<ReEncryptionProgress> ReEncrypter::reload_keys() {
  auto old = context_.keys;
  if (!context_.options.read_keys)
    return Error(Code::kBadRequest,
                 "the store was started without encryption keys: it needs --secrets-keys FILE");
  if (Status s = load_keys(&context_); !s) return s.error();
  for (const secrets::Key& key : old->keys()) {
    bool needed = active_ || key.id == old->newest().id;
    if (context_.keys->find(key.id) != nullptr || !needed) continue;
    context_.keys = old;
    return Error(Code::kBadRequest, "the file of encryption keys lacks the key " +
                                        secrets::id_text(key.id) +
                                        ", which still encrypts some Secrets");
  }
  if (old->empty() || old->newest().id != context_.keys->newest().id) start();
  return progress();
}

ReEncryptionProgress ReEncrypter::progress() const {
  ReEncryptionProgress out;
  out.key = context_.keys->newest().id;
  out.changed = changed_;
  out.left = active_ ? context_.jumps.count(std::min(at_, to_), to_) : 0;
  out.done = !active_;
  return out;
}

void ReEncrypter::plan(ApplyJob* job) const {
  if (!active_) return;
  ReEncryptionStep& step = job->re_encryption;
  step.keys = context_.keys;
  step.cluster = context_.cluster_id;
  step.seed = secrets::seed_of(context_.ports.random);
  step.after = at_;
  step.to = std::min(to_, context_.tables.applied().revision);
}

void ReEncrypter::on_done(const ReEncryptionStep& step) {
  if (!step.keys || !active_) return;
  if (!step.failure.ok()) {
    context_.ports.log.error("re-encrypting Secrets failed: " + step.failure.error().message);
    active_ = false;
    return;
  }
  if (step.keys->newest().id != context_.keys->newest().id)
    return;  // a newer key was loaded meanwhile
  at_ = std::max(at_, step.at);
  changed_ += step.changed;
  found_plain_ |= step.found_plain;
  if (at_ < to_) return;
  active_ = false;
  if (taken_over_ && changed_ == 0) return;
  context_.ports.log.info("all Secrets are encrypted under the key " +
                          secrets::id_text(context_.keys->newest().id) + "; " +
                          std::to_string(changed_) + " bodies were re-encrypted");
  if (found_plain_) context_.scrub_files(Revision(to_));
}

}  // namespace kubus::store
