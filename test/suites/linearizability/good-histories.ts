/** Histories that are right, though some look wrong at first. */

export const GOOD: Readonly<Record<string, string>> = {
  'nothing at all': '',
  'one after the other': `
    0-1 put x=a #2
    2-3 get x: a@2 #2
    4-5 put x=b #3
    6-7 get x: b@3v2c2 #3
    8-9 delete x: 1 #4
    10-11 get x: none #4`,
  'a read during a write sees the old value': `
    0-1 put x=a #2
    2-9 put x=b #3
    3-4 get x: a@2 #2`,
  'a read during a write sees the new value': `
    0-1 put x=a #2
    2-9 put x=b #3
    3-4 get x: b@3v2c2 #3`,
  'the write that began last took effect first': `
    0-9 put x=a #3
    5-9 put x=b #2
    10-11 get x: a@3v2c2 #3`,
  'what ends when another begins is concurrent with it': `
    0-1 put x=a #2
    1-2 get x: none #1`,
  'concurrent writes, all orders seen as one': `
    0-9 put x=a #2
    0-9 put x=b #3
    0-9 put x=c #4
    2-3 get x: a@2 #2
    4-5 get x: b@3v2c2 #3
    6-7 get x: c@4v3c2 #4`,
  'a write that was never answered took effect': `
    0-1 put x=a #2
    2- put x=b
    3-4 get x: b@3v2c2 #3`,
  'a write that was never answered never took effect': `
    0-1 put x=a #2
    2- put x=b
    3-4 get x: a@2 #2
    90-91 get x: a@2 #2`,
  'a write that was never answered took effect late': `
    0-1 put x=a #2
    2- put x=b
    3-4 get x: a@2 #2
    5-6 put x=c #3
    7-8 get x: c@3v2c2 #3
    90-91 get x: b@4v3c2 #4`,
  'a write that was never answered, seen only in the version': `
    0-1 put x=a #2
    2- put x=b
    3-4 put x=c #4
    5-6 get x: c@4v3c2 #4`,
  'a deletion that was never answered, seen only in the version': `
    0-1 put x=a #2
    2- delete x
    3-4 put x=c #4
    5-6 get x: c@4 #4`,
  'a deletion that was never answered took effect between two reads': `
    0-1 put x=a #2
    2- delete x
    3-4 get x: a@2 #2
    5-6 get x: none #3`,
  'of two deletions without an answer one found the key, the other its next life': `
    0-1 put x=a #2
    2- delete x
    2- delete x
    5-6 get x: none #3
    7-8 put x=b #4
    9-10 get x: none #5`,
  'of two equal writes without an answer both took effect': `
    0- put x=a
    0- put x=a
    5-6 get x: a@2 #2
    7-8 get x: a@3v2c2 #3`,
  'a transaction that was never answered took its other branch': `
    0-1 put x=a #2
    2- if x.value=z then put x=b else put y=c
    3-4 get y: c@3 #3
    5-6 get x: a@2 #3`,
  'an exchange without an answer that could only succeed later': `
    0-1 put x=a #2
    2- if x.value=c then put x=d
    3-4 get x: a@2 #2
    5-6 put x=c #3
    7-8 get x: d@4v3c2 #4`,
  'an exchange without an answer whose revision nobody knows, compared with another': `
    0- put x=a
    1-2 if x.mod>0 then put x=b: yes #3
    3-4 get x: b@3v2c2 #3`,
  'a write without an answer, found by its revision': `
    0- put x=a
    1-2 get x: a@7 #7
    3-4 if x.mod=7 then put x=b: yes #8`,
  'many writes without an answer, of which two are needed': `
    0- put x=a
    0- put x=b
    0- put x=c
    0- put x=d
    5-6 put x=e #9
    7-8 get x: e@9v3c4 #9`,
  'exchanges in a chain, asked for in the opposite order': `
    0-9 if x.value=c then put x=d: yes #5
    1-9 if x.value=b then put x=c: yes #4
    2-9 if x.value=a then put x=b: yes #3
    3-9 if x.version=0 then put x=a: yes #2`,
  'an exchange fails because another was first': `
    0-1 put x=a #2
    2-9 if x.value=a then put x=b else get x: yes #3
    2-9 if x.value=a then put x=c else get x: no, b@3v2c2 #3`,
  'a serializable read is old': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 serializable get x: a@2 #2
    6-7 serializable get x: none #1
    8-9 serializable get x: b@3v2c2 #3`,
  'a serializable read is older than what the same client saw': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 get x: b@3v2c2 #3
    6-7 serializable get x: a@2 #2`,
  'a serializable read sees several keys at one old revision': `
    0-1 put x=a, put y=a #2
    2-3 put x=b #3
    4-5 put y=b #4
    6-7 serializable get x, get y: b@3v2c2, a@2 #3`,
  'a key comes back, and counts from the beginning': `
    0-1 put x=a #2
    2-3 put x=b #3
    4-5 delete x: 1 #4
    6-7 if x.version=0 & x.create=0 & x.mod=0 then put x=c: yes #5
    8-9 get x: c@5 #5`,
  'the same value again and again': `
    0-1 put x=a #2
    2-3 put x=a #3
    4-5 get x: a@3v2c2 #3
    6-7 delete x: 1 #4
    8-9 put x=a #5
    10-11 get x: a@5 #5`,
  'a deletion of nothing makes no revision': `
    0-1 delete x: 0 #1
    2-3 put x=a #2
    4-5 delete y: 0 #2
    6-7 get x: a@2 #2`,
  'a transaction reads what it writes': `
    0-1 put x=a #2
    2-3 get x, put x=b, get x: a@2, b@3v2c2 #3`,
  'a transaction of reads alone has a branch': `
    0-1 put x=a #2
    2-3 if x.value=a then get x: yes, a@2 #2
    2-3 if x.value=b then get x else nothing: no #2`,
  'a comparison with a key that is not there': `
    0-1 if x.value!=a then put x=a: no #1
    0-1 if x.value<a then put x=a: no #1
    2-3 if x.mod<1 then put x=b: yes #2`,
  'values in their order': `
    0-1 put x=b #2
    2-3 if x.value<c & x.value>a then put x=d: yes #3
    4-5 if x.value<c then put x=e: no #3`,
  'others write too: revisions have gaps': `
    0-1 put x=a #20
    2-3 get x: a@20 #31
    4-5 put x=b #40
    6-7 get x: b@40v2c20 #40`,
  'two keys whose operations cross in time': `
    0-9 put x=a #3
    0-2 put y=a #2
    3-5 get x, get y: none, a@2 #2
    3-9 get x, get y: a@3, a@2 #3`,
  'a group of keys joined by one transaction': `
    0-1 put x=a #2
    0-1 put y=a #3
    0-1 put z=a #4
    2-3 if x.value=a & y.value=a & z.value=a then delete x, delete y, delete z: yes, 1, 1, 1 #5
    4-5 get x, get y, get z: none, none, none #5`,
};
