// Keeps the sets that the bundle's libnftables creates readable for the system's older nft.
//
// Since 1.1.2, libnftables describes the key and the data of each set by an expression in the set's
// user data, also if they are plain types such as ipv4_addr. Earlier versions crash at that
// expression, even when they work on another table. That would break the machine's firewall, and
// the way back to an earlier Kubus.
//
// libnftables loads this library before libnftnl, so its calls arrive here. Without the
// expression, every version takes the type from the set's own attributes.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <libnftnl/set.h>
#include <libnftnl/udata.h>
#include <stdbool.h>

// The number of a constant among the kinds of expressions. No public header has it.
enum { kConstantExpression = 4 };

static int check_expression(const struct nftnl_udata* attribute, void* found) {
  if (nftnl_udata_type(attribute) != NFTNL_UDATA_SET_TYPEOF_EXPR) return 0;
  *(bool*)found = nftnl_udata_get_u32(attribute) == kConstantExpression;
  return -1;
}

static bool describes_plain_type(const struct nftnl_udata* attribute) {
  const uint8_t type = nftnl_udata_type(attribute);
  if (type != NFTNL_UDATA_SET_KEY_TYPEOF && type != NFTNL_UDATA_SET_DATA_TYPEOF) return false;
  bool found = false;
  nftnl_udata_parse(nftnl_udata_get(attribute), nftnl_udata_len(attribute), check_expression,
                    &found);
  return found;
}

static int copy_if_readable(const struct nftnl_udata* attribute, void* buffer) {
  if (describes_plain_type(attribute)) return 0;
  const bool copied = nftnl_udata_put(buffer, nftnl_udata_type(attribute),
                                      nftnl_udata_len(attribute), nftnl_udata_get(attribute));
  return copied ? 0 : -1;
}

int nftnl_set_set_data(struct nftnl_set* set, uint16_t name, const void* data, uint32_t bytes) {
  __typeof__(nftnl_set_set_data)* original = dlsym(RTLD_NEXT, "nftnl_set_set_data");
  if (name != NFTNL_SET_USERDATA) return original(set, name, data, bytes);
  struct nftnl_udata_buf* kept = nftnl_udata_buf_alloc(bytes);
  if (kept == NULL) return -1;
  // Other programs' sets pass here too when they are read, and their user data can have any form.
  if (nftnl_udata_parse(data, bytes, copy_if_readable, kept) == 0) {
    data = nftnl_udata_buf_data(kept);
    bytes = nftnl_udata_buf_len(kept);
  }
  const int result = original(set, name, data, bytes);
  nftnl_udata_buf_free(kept);
  return result;
}
