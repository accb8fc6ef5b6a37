#include "agents/kubelet/storage/standbys/round_tickets.h"

#include "agents/kubelet/storage/standbys/source_lease.h"
#include "schemas/bus/envelope_generated.h"
#include "services/common/net/bytestream/tickets.h"

namespace kubus::kubelet {

void request_round_ticket(const StandbyEdges& edges, const StandbyRecord& record,
                          const std::vector<std::string>& words, const Lifetime& caller,
                          const std::function<void(const Result<MoveFiles::Destination>&)>& done) {
  auto finish = [&record, words, done](const Result<stream::Ticket>& ticket) {
    if (!ticket) return done(Error(Code::kUnavailable, ticket.error().message));
    done(MoveFiles::Destination{
        *ticket, record.peer, {record.ns, record.name, record.uid, words, /*of_standby=*/true}});
  };
  auto ask_store = [&edges, &record, &caller, words, finish] {
    edges.client.call(standbys::stream_request(record.key(), record.uid, words),
                      caller.bind([finish](const Result<kit::Answer>& answer) {
                        const Status s =
                            answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                        finish(s ? stream::ticket_of(answer->outcome()) : s.error());
                      }));
  };
  if (!record.is_automatic) return ask_store();
  call_standby(edges, record, {.kind = PairCall::Kind::kTicket, .words = words},
               caller.bind([finish, ask_store](const Result<PairReply>& reply) {
                 if (!reply) return finish(reply.error());
                 // The standby may not have the key's digest yet.
                 reply->is_granted ? finish(reply->ticket) : ask_store();
               }));
}

}  // namespace kubus::kubelet
