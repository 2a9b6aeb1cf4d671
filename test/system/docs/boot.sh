#!/bin/sh
# The first process of a host, in namespaces of its own: boot.sh DIRECTORY NAME NODE. It makes a private copy of this machine's
# root on an overlay, with a user ops who has ssh and sudo, prints its process id, and becomes systemd.
set -eu
shared=$1
name=$2
node=$3
read -r pid _ </proc/self/stat
layers=$shared/$name
mkdir "$layers"
mount -t tmpfs -o mode=755 layers "$layers"
cd "$layers"
mkdir upper overlay merged
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=overlay root merged
cd merged
mount -t proc proc proc
# The kernel's settings belong to the real machine.
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
for path in dev run tmp mnt; do mount -t tmpfs -o mode=755 tmpfs $path; done
chmod 1777 tmp
for device in null zero full random urandom tty; do cp -a /dev/$device dev/; done
mkdir dev/pts dev/shm run/old
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount --bind "$shared/files" mnt
# The machine's own Node may be older than the guide asks for.
mount --bind -o ro "$node" usr/bin/node
pivot_root . run/old
cd /
umount -l /run/old

# From here on, every path is the copy's.
rm -rf /etc/systemd/system/* /lib/systemd/system/*.wants /lib/systemd/system-generators /etc/fstab
rm -rf /etc/etcd.env /etc/muster /opt/muster /var/lib/muster* /var/backups/muster /usr/local/bin/musterd /usr/bin/musterd
sed -i '/^\(muster\|ops\):/d' /etc/passwd /etc/shadow /etc/group /etc/gshadow
hostname "$name"
echo "$name" >/etc/hostname
tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
printf '127.0.0.1 localhost\n127.0.1.1 %s\n10.0.0.14 spare.test\n' "$name" >/etc/hosts
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf
useradd --create-home --shell /bin/bash --password '*' ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
install -d -o ops -m 700 ~ops/.ssh
install -o ops -m 600 /mnt/id ~ops/.ssh/id_ed25519
install -o ops -m 600 /mnt/id.pub ~ops/.ssh/authorized_keys
printf 'StrictHostKeyChecking no\nLogLevel error\nKexAlgorithms curve25519-sha256\n' >/etc/ssh/ssh_config
printf 'HostKey /mnt/id\nSubsystem sftp internal-sftp\n' >/etc/ssh/sshd_config
cp /mnt/npmrc ~root/.npmrc
mkdir /etc/systemd/system/multi-user.target.wants
ln -s /lib/systemd/system/ssh.service /lib/systemd/system/systemd-journald.service /etc/systemd/system/multi-user.target.wants
echo "$pid"
exec env -i container=muster-test /lib/systemd/systemd --unit=multi-user.target </dev/null >/dev/null 2>&1
