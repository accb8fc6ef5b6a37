/** The constants of schemas/lib/base/phrases.h that the page searches for. phrases_test.cc compares them. */
export const PHRASE = {
  isForbidden: ' is forbidden: ',
  forbiddenUser: 'forbidden: User ',
  cannot: ' cannot ',
  notFound: ' not found',
  duplicateField: 'duplicate field "',
  pruned: 'no longer kept',
  exitCode: 'exit code ',
  noPodServes: 'No Pod serves',
  noneServes: 'None serves',
  deletedWithNamespace: 'it is deleted with its namespace',
  changed: 'changed',
  undoMark: ' (an undo)',
  crashed: 'crashed',
  isReady: 'is ready',
  fitsNowhere: 'fits on no node',
  outOfMemory: 'ran out of memory',
};
