#include "services/common/net/bytestream/tickets.h"

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::stream {

Result<Ticket> ticket_of(const wire::Outcome& outcome) {
  const wire::Ticket* t = outcome.ticket();
  if (!t) return Error(Code::kInternal, "the store's reply has no ticket");
  return Ticket{string_of(t->endpoint()), string_of(t->server_key()), string_of(t->client_key()),
                string_of(t->client_secret()), string_of(t->id())};
}

}  // namespace kubus::stream
