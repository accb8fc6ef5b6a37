#include "services/store/replication/members.h"

#include "schemas/lib/base/check.h"
#include "services/store/replication/libraft.h"

namespace kubus::store {

Payload encode_members(const Members& members) {
  raft_configuration list{};
  for (const ListedMember& m : members) {
    int role = m.votes ? RAFT_VOTER : RAFT_STANDBY;
    KUBUS_CHECK(raft_configuration_add(&list, m.id, m.name.c_str(), role) == 0);
  }
  raft_buffer bytes{};
  KUBUS_CHECK(raft_configuration_encode(&list, &bytes) == 0);
  Payload out = Payload::copy_of({static_cast<const uint8_t*>(bytes.base), bytes.len});
  raft_free(bytes.base);
  raft_configuration_close(&list);
  return out;
}

}  // namespace kubus::store
