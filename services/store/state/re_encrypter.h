// Brings all bodies of confidential kinds under the newest key, in steps. Loop thread only.
#pragma once

#include "services/store/state/apply.h"
#include "services/store/state/context.h"

namespace kubus::store {

// Reads the keys that the options name into the context. kBadRequest: there are none.
Status load_keys(StateContext* context);

class ReEncrypter {
 public:
  explicit ReEncrypter(StateContext& context) : context_(context) {}

  // Checks that every body can be decrypted, and starts if some are in plain or under an older key.
  // kInvalid names the first that can't.
  Status check_bodies();
  // Reads the keys again and starts if there is a newer one. kBadRequest: no keys are configured,
  // or one that is still in use is missing.
  Result<ReEncryptionProgress> reload_keys();
  bool is_active() const { return active_; }
  // For a new leader: continues what the former one may have begun.
  void take_over();
  void cancel() { active_ = false; }
  // For a follower: reads the keys again if the body is under an unknown one.
  void learn_key_of(ByteView body);
  // Whether such a key is still not in the file.
  bool lacks_key();

  void plan(ApplyJob* job) const;
  void on_done(const ReEncryptionStep& step);

 private:
  void start();
  ReEncryptionProgress progress() const;

  StateContext& context_;
  bool active_ = false, found_plain_ = false, taken_over_ = false;
  uint64_t at_ = 0, to_ = 0;  // revisions: done, and to do
  uint64_t changed_ = 0;
  uint64_t missing_key_ = 0;
};

}  // namespace kubus::store
