// Ends callbacks together with their owner, as destroying a Timer or a Subscription does.
//
//   client_.get(key, lifetime_.bind([this](Result<Object> found) { … }));
//
// Only the callback ends: a request is still executed, and a worker's job still runs. Any thread
// may call a bound function, but only on the owner's thread does the owner outlast that call.
#pragma once

#include <concepts>
#include <memory>
#include <utility>

namespace kubus {

class Lifetime {
 public:
  template <class F>
  class Bound;

  // Outlives its Lifetime. Code that calls out keeps one, to learn whether the call has destroyed
  // its object.
  class Watch {
   public:
    Watch() = default;  // has ended
    bool ended() const { return token_.expired(); }
    template <class F>
    [[nodiscard]] Bound<F> bind(F callback) const {
      return {*this, std::move(callback)};
    }

   private:
    friend class Lifetime;
    explicit Watch(const std::shared_ptr<bool>& token) : token_(token) {}
    std::weak_ptr<bool> token_;
  };

  template <class F>
  class Bound {
   public:
    Bound(Watch owner, F callback) : owner_(std::move(owner)), callback_(std::move(callback)) {}

    template <class... Arguments>
    requires std::invocable<F&, Arguments...>
    void operator()(Arguments&&... arguments) const {
      if (!owner_.ended()) callback_(std::forward<Arguments>(arguments)...);
    }

   private:
    Watch owner_;
    mutable F callback_;
  };

  Lifetime() = default;
  // Callbacks hold their owner's address, so the owner can't be copied or moved.
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  // Returns a function that calls `callback` until this is destroyed, and then does nothing.
  template <class F>
  [[nodiscard]] Bound<F> bind(F callback) const {
    return {watch(), std::move(callback)};
  }
  Watch watch() const { return Watch(token_); }
  // Ends the callbacks and watches so far. Later ones work.
  void end_callbacks() { token_ = std::make_shared<bool>(); }

 private:
  std::shared_ptr<bool> token_ = std::make_shared<bool>();
};

}  // namespace kubus
