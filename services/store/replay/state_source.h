// A state's journal as a source for the Player.
#pragma once

#include "services/history/replay/player.h"
#include "services/store/state/state.h"

namespace kubus::store {

class StateSource : public replay::Source {
 public:
  StateSource(const State& state, const schema::Registry& kinds) : state_(state), kinds_(kinds) {}
  void read(Revision after, Revision to, std::function<void(Result<Page>)> done) override;
  void revision_at(int64_t time_ns, std::function<void(Result<Revision>)> done) override;

 private:
  const State& state_;
  const schema::Registry& kinds_;
};

}  // namespace kubus::store
