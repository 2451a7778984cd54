// Prints how often the collections of applications were locked for writing since the server has started.
logIn(false);
const usage = Object.entries(admin.runCommand({ top: 1 }).totals).filter(([name]) => !/^(config|local)\.|^note$/.test(name));
report(usage.reduce((sum, [, { writeLock }]) => sum + Number(writeLock.count), 0));
