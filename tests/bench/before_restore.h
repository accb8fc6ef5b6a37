// The benchmarks restore a generated history, and read it without the jump that follows.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "bus/host/host.h"
#include "bus/kit/client.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::bench {

// Returns the first page of an archive that ends before the last restore, or at present if there
// was none: its `oldest` and `revision` are the bounds. Runs the host's loop.
inline Result<kit::Answer> bounds_before_restore(bus::Host& host, kit::Client& client) {
  auto ask = [&](wire::RequestT request) {
    std::optional<Result<kit::Answer>> got;
    client.call(std::move(request), [&](Result<kit::Answer> answer) {
      got.emplace(std::move(answer));
      host.stop();
    });
    host.run();
    if (!got) return Result<kit::Answer>(Error(Code::kTimeout, "interrupted"));
    Status s = *got ? kit::status_of((*got)->outcome()) : Status(got->error());
    return s ? *std::move(got) : Result<kit::Answer>(s.error());
  };
  auto archive_to = [&](uint64_t revision) {
    wire::RequestT request;
    request.operations.push_back(std::make_unique<wire::OperationT>());
    request.operations[0]->verb = wire::Verb::Archive;
    request.operations[0]->revision = revision;
    return ask(std::move(request));
  };
  auto followed = ask(kit::events_after_request({}, Revision(UINT64_MAX)));
  auto whole = followed ? archive_to(0) : followed;
  if (!whole || followed->outcome().oldest() <= whole->outcome().oldest()) return whole;
  return archive_to(followed->outcome().oldest());
}

}  // namespace kubus::bench
